// Checks that the bytes which the nodes send and write stay in proportion to the work: the clients'
// bytes, the passing time, and a copy of a partition for each fault, leader, move and start.
#pragma once

#include <map>
#include <tuple>

#include "tests/simulation/cluster/sim_cluster.h"

namespace sim {

class TrafficWatch final : private NodeObserver {
 public:
  // The cluster must not run after its destruction.
  explicit TrafficWatch(SimCluster& cluster) : cluster_(cluster) { cluster.Observe(*this); }

  void Check() const;  // Covers the run so far.

 private:
  struct PartitionUse {
    uint64_t bytes_max = 0;
    uint64_t changes = 0;  // Of `seen`. Each may justify a copy.
    std::map<Seat, std::tuple<uint64_t, raft::NodeId, raft::Term, discovery::SlotEpoch>> seen;
  };

  void OnFlushed(NodeMachine& node, WatchedReplica& replica) override;
  void Compare(const std::string& what, uint64_t bytes, uint64_t allowed) const;

  SimCluster& cluster_;
  std::map<uint32_t, PartitionUse> partitions_;
};

}  // namespace sim
