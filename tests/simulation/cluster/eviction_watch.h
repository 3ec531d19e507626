// Tells the workloads which keys were evicted, and whether a node was full (Stage::evictions).
#pragma once

#include <set>
#include <tuple>

#include "tests/simulation/cluster/node_machine.h"

namespace sim {

class EvictionWatch final : public NodeObserver {
 public:
  explicit EvictionWatch(Stage& stage);

  void OnFlushed(NodeMachine& node, WatchedReplica& replica) override;

 private:
  void ReadLog(WatchedReplica& replica);

  Evictions& evictions_;
  bool evicts_ = false;
  uint64_t maxmemory_ = 0;
  std::set<std::tuple<GroupId, raft::Term, raft::Index>> read_;
};

}  // namespace sim
