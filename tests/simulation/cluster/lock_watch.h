// Measures how long locks outlive their coordinators, and finds what transactions leave behind.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/cluster/node_machine.h"
#include "tests/simulation/machine/network.h"

namespace sim {

class LockWatch final : public NodeObserver {
 public:
  static constexpr Time kSampleEvery = 20 * kMillisecond;

  // The arguments must outlive this object.
  LockWatch(World& world, const Nodes& nodes) : world_(world), nodes_(nodes) {}

  bool OnStep(const Step& step) override;
  void OnEnded(NodeMachine& node) override;
  void Sample();

  // Each describes one that remains, or returns an empty string.
  std::string AnyLock() const;
  std::string AnyRecord() const;

 private:
  static bool Leads(const NodeMachine& node, uint32_t partition);
  bool ReachesLeader(const NodeMachine& from, uint32_t partition) const;

  World& world_;
  const Nodes& nodes_;
  std::map<uint64_t, Seat> coordinators_;
  std::map<uint64_t, Time> ended_;  // By coordinator.
  std::map<std::pair<server::TransactionId, uint32_t>, Time> with_leaders_;
};

}  // namespace sim
