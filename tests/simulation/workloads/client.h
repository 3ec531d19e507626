// A client that waits for its replies, for workloads and scenarios that read from top to bottom.
#pragma once

#include "tests/simulation/linearizability/history.h"
#include "tests/simulation/workloads/client_link.h"

namespace sim {

using Reply = linearizability::RespValue;

class Client {
 public:
  // Without a seat, each new connection goes to any node.
  explicit Client(Stage& stage, Seat seat = kClientSeat) : stage_(stage), seat_(seat) {}
  ~Client() { Disconnect(); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Returns a reply for each command. A refused connection reads as the error TRYAGAIN, and a
  // timeout or a broken connection as UNCERTAIN.
  std::vector<Reply> Pipeline(const std::vector<Words>& commands);
  Reply Call(const Words& command);  // It follows MOVED.
  // Repeats the command until it is done. That must not take long once the faults have ended.
  Reply Insist(const Words& command);

  ClientLink* link();  // Connects if necessary. Null if the node refuses.
  void Disconnect();

  Time timeout = 10 * kSecond;

 private:
  Stage& stage_;
  const Seat seat_;
  std::shared_ptr<ClientLink> link_;
};

// Follows the table in docs/start/clients.md. Any other error is the command's result.
linearizability::Outcome OutcomeOf(const Reply& reply);
inline bool IsError(const Reply& reply) { return reply.kind == Reply::Kind::kError; }
// The value of a key in a map, or nil.
const Reply& FieldOf(const Reply& map, std::string_view name);
std::string TextOf(const Reply& reply);  // Such as [1 nil -ERR].
std::string TextOf(const Words& command);

}  // namespace sim
