// Decides which partitions give up memory, so that every node stays within its budget and the
// coldest keys go first.
//
// Only a partition's leader can evict, and it may be on another node. All nodes therefore exchange
// their MemoryShares. Each computes the plan, and carries it out for the partitions that it leads.
// The plan keeps a small reserve free on every node. Any partition may grow into the reserve, and
// the coldest partitions restore it.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "server/cluster/memory/memory_shares.h"

namespace server {

// `room` and `reserve` are those of the fullest node that has a replica.
struct PartitionPlan {
  int64_t room = INT64_MAX;  // Negative if the node exceeds its budget.
  int64_t reserve = 0;
  uint64_t growth = UINT64_MAX;  // The partition's part of the room.
  uint64_t cut = 0;              // The bytes to evict from it.
  bool restores_reserve = true;  // There is enough to evict.
  bool hopeless = false;         // A node exceeds its budget whatever is evicted.
};

// `nodes` begins with this node. The result has an element for each partition.
std::vector<PartitionPlan> PlanMemory(std::span<const MemoryShares* const> nodes,
                                      uint32_t partitions, bool is_tiered = false);

// True if peers should learn of the change before the next regular announcement.
bool DiffersMuch(const MemoryShares& before, const MemoryShares& after);

}  // namespace server
