// Checks that a partition of a cache with three or more copies keeps its keys, unless two of its
// nodes have failed since it last had all its replicas.
#pragma once

#include <map>
#include <set>

#include "tests/simulation/cluster/node_machine.h"

namespace sim {

class CacheWatch final : public NodeObserver {
 public:
  CacheWatch(Stage& stage, const Nodes& nodes) : stage_(stage), nodes_(nodes) {}

  // All replicas of the placement vote and are up to date.
  void OnWhole(uint32_t partition, const server::GroupPlacement& placement);

  // NodeObserver
  void OnRegistry(NodeMachine& node) override;
  void OnEnded(NodeMachine& node) override { OnFailed(node.self()); }

 private:
  struct Watched {
    server::GroupPlacement placement;  // When it was whole.
    std::set<raft::NodeId> nodes;      // They have had a replica since.
    std::set<raft::NodeId> failed;
  };

  void OnFailed(raft::NodeId node);

  Stage& stage_;
  const Nodes& nodes_;
  std::map<uint32_t, Watched> partitions_;
  uint64_t revision_ = 0;
};

}  // namespace sim
