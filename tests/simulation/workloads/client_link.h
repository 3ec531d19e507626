// A client's connection to a node. It pipelines commands, checks the syntax of replies, and matches
// them to the commands by their order.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/linearizability/exchange.h"
#include "tests/simulation/machine/tcp_socket.h"
#include "tests/simulation/workloads/stage.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {

class ClientLink : public std::enable_shared_from_this<ClientLink> {
 public:
  // Gets one reply for each command, or none if the connection breaks.
  using Done = std::function<void(const std::vector<std::string>& replies)>;

  // Returns null if the node does not listen. A `lossy` link may fall silent in either direction.
  static std::shared_ptr<ClientLink> Connect(Stage& stage, Seat seat, bool lossy = false);
  ClientLink(Stage& stage, Seat seat, bool lossy) : stage_(stage), seat_(seat), lossy_(lossy) {}

  void Send(const std::vector<Words>& commands, Done done);
  // Half-closes or resets the connection. The commands that were sent still arrive.
  void Close() { stage_.random.Percent(50) ? EndInput() : Reset(); }
  void EndInput() { CloseWith(Ending::kHalfClose); }
  void Reset() { CloseWith(Ending::kReset); }
  bool usable() const { return ending_ == Ending::kNone; }
  Seat seat() const { return seat_; }

  // Gets the pushes of RESP3, and whatever else arrives while no command waits.
  std::function<void(const std::string& message)> on_push;

 private:
  enum class Ending { kNone, kHalfClose, kReset, kEnded };
  struct Pending {
    size_t count;
    Done done;
    std::vector<std::string> replies = {};
  };

  bool FallsSilent(bool& direction);
  void Flush();
  void CloseWith(Ending ending);
  void Receive();
  void OnReply(std::string reply);
  void End();

  Stage& stage_;
  const Seat seat_;
  const bool lossy_;
  const std::shared_ptr<TcpSocket> socket_ = stage_.network.NewSocket(kClientSeat);
  std::deque<Pending> pending_;
  std::string unsent_;  // Commands of the same instant leave together.
  std::string received_;
  Ending ending_ = Ending::kNone;
  bool mute_ = false;
  bool deaf_ = false;
};

// Takes replies whose syntax ClientLink has checked. A map becomes an array of keys and values.
linearizability::RespValues RespValuesOf(const std::vector<std::string>& replies);

}  // namespace sim
