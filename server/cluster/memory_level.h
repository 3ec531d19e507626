// How a node's maxmemory is shared by the partitions that it holds.
//
// Only a partition's leader can evict, and it may be on another node. So each node names one size,
// its level: no partition here may be larger. Leaders keep their partitions within the lowest level
// of all nodes that hold them, and no node comes to hold more than it may. The level is as high as
// that allows: small partitions leave what they do not need to the large ones.
#pragma once

#include <cstdint>
#include <span>

namespace server {

struct PartitionMemory {
  uint64_t bytes = 0;
  uint64_t fixed_bytes = 0;  // Of these: what no eviction can free.
};

uint64_t MemoryLevel(std::span<const PartitionMemory> partitions, uint64_t maxmemory);

// What to announce of a level of which `before` was announced: that stays as long as it is about
// true, since all that is announced travels to every node.
uint64_t RoundedMemoryLevel(uint64_t level, uint64_t before);

}  // namespace server
