// Checks Raft's liveness: a running, connected majority of voters must elect a leader within a
// bounded time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/cluster/node_machine.h"
#include "tests/simulation/machine/network.h"

namespace sim {

class Liveness {
 public:
  static constexpr Time kCheckEvery = 50 * kMillisecond;

  // The arguments must outlive this object.
  Liveness(const Plan& plan, const Network& network, const Nodes& nodes)
      : plan_(plan), network_(network), nodes_(nodes) {}

  // To be called every kCheckEvery. Returns which partition has had no leader for too long, or "".
  std::string Check(Time now);
  // The longest time without a leader that was seen.
  Time longest() const { return longest_; }

 private:
  using Members = std::vector<const NodeMachine*>;
  struct Wait {
    Time began = 0;
    uint64_t incarnations =
        0;  // The members' process starts, added up: a restart begins a new wait.
  };

  bool IsLed(uint32_t partition) const;
  Members Voters(uint32_t partition) const;
  bool Hears(const NodeMachine& to, const NodeMachine& from) const;
  bool IsUndisturbed(const Members& members, const Members& voters) const;
  std::string CheckGroup(uint32_t partition, Time now);
  Time Limit() const;

  const Plan& plan_;
  const Network& network_;
  const Nodes& nodes_;
  // By partition and set of seats (a bit each) that could have elected a leader, and did not.
  std::map<uint32_t, std::map<uint64_t, Wait>> waits_;
  Time longest_ = 0;
};

}  // namespace sim
