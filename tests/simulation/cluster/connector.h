// What the clients of forwarding nodes share: connections to any node, pauses, and parsed replies.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/cluster/clients.h"
#include "tests/simulation/linearizability/exchange.h"

namespace sim {

class Connector {
 public:
  Connector(Clients::Environment environment, uint64_t seed);

  Random& random() { return random_; }
  Seat AnySeat() { return random_.Between(1, environment_.plan.nodes); }
  // Returns null if the node refuses the connection.
  std::shared_ptr<ClientLink> Connect(Seat seat, bool lossy);
  // Runs `work` after a random delay.
  void After(Time delay_max, EventQueue::Work work);
  Time DrawTimeout();

 private:
  const Clients::Environment environment_;
  Random random_;
};

// Takes replies in RESP2 whose syntax ClientLink has checked.
linearizability::RespValues RespValuesOf(const std::vector<std::string>& replies);

}  // namespace sim
