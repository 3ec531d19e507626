// A client's TCP connection to a simulated node. It pipelines commands, splits and delays bytes in
// both directions, and matches replies to commands by their order.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/cluster/sim_node.h"
#include "tests/simulation/session/wire.h"

namespace sim {

class ClientLink : public std::enable_shared_from_this<ClientLink> {
 public:
  struct Environment {
    EventQueue& queue;
    Random& random;
    SimNode& node;
    const std::function<void(const std::string& what)>& violation;
  };
  // Gets one reply for each command, or none if the connection breaks.
  using Done = std::function<void(const std::vector<std::string>& replies)>;

  // The node must be listening. A `lossy` link may fall silent in either direction.
  ClientLink(const Environment& environment, bool lossy)
      : environment_(environment), lossy_(lossy) {}

  void Connect();
  void Send(const std::vector<Words>& commands, Done done);
  // Half-closes or resets the connection. Bytes in flight still arrive.
  void Close() { environment_.random.Percent(50) ? EndInput() : Reset(); }
  void EndInput() { CloseWith(&SimConnection::EndInput); }
  void Reset() { CloseWith(&SimConnection::Reset); }
  bool usable() const { return usable_; }

 private:
  struct Direction {
    Time last_arrival = 0;
    bool silent = false;
  };
  struct Pending {
    size_t count;
    Done done;
    std::vector<std::string> replies = {};
  };

  Time NextArrival(Direction& direction);
  bool Loses(Direction& direction);
  void Flush();
  void CloseWith(void (SimConnection::*event)());
  void ToNode(std::function<void(SimConnection&)> event);
  void ToClient(std::string bytes, bool closed);
  void Receive(const std::string& bytes, bool closed);

  const Environment environment_;
  const bool lossy_;
  const uint64_t incarnation_ = environment_.node.incarnation();
  std::weak_ptr<SimConnection> connection_;  // The node owns it, and it owns this link.
  Direction up_;
  Direction down_;
  std::deque<Pending> pending_;
  std::string unsent_;  // Commands of the same instant leave together.
  std::string received_;
  bool usable_ = true;
};

}  // namespace sim
