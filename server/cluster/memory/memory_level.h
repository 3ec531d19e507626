// How a node's budget is shared while a peer runs 0.1.0, which does not know memory_plan.h.
//
// Each node announces its memory level: the largest partition size that it allows. A leader keeps
// its partition within the lowest level of its replicas' nodes. Without such a peer, a node's level
// is its whole budget.
#pragma once

#include <cstdint>

#include "server/cluster/memory/memory_shares.h"

namespace server {

// The highest level at which the node's replicas fit its budget.
uint64_t MemoryLevel(const MemoryShares& memory);

// Returns the level to announce. It stays at `before` while that is close enough, because every
// change is sent to all nodes.
uint64_t RoundedMemoryLevel(uint64_t level, uint64_t before);

}  // namespace server
