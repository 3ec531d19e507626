// What this node knows about slots beyond its registry: the moves that are decided, and the
// measures of the partitions that it leads.
#pragma once

#include <cstdint>
#include <vector>

#include "discovery/partition_map.h"
#include "server/cluster/placement/measures.h"

namespace server {

class SlotState {
 public:
  // The registry's map, with the decided moves completed. No partition's epoch ever falls.
  const discovery::PartitionMap& map() const { return map_; }
  const std::vector<discovery::SlotEpoch>& decided() const { return decided_; }
  const NodeMeasures& measures() const { return measures_; }
  // Increases with every change. Callers use it to cache results.
  uint64_t version() const { return version_; }

  void SetRegistryMap(const discovery::PartitionMap& map);
  // Returns whether the map has changed. A move that the map does not list is ignored.
  bool OnDecided(discovery::SlotEpoch epoch);
  // Returns whether a partition's state has changed, for which the controller may be waiting.
  bool SetMeasures(NodeMeasures measures);

 private:
  discovery::PartitionMap map_;
  std::vector<discovery::SlotEpoch> decided_;  // Those that the registry still lists.
  NodeMeasures measures_;
  uint64_t version_ = 1;
};

}  // namespace server
