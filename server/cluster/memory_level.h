// How a node's maxmemory is shared by the partitions that it holds.
//
// Only a partition's leader can evict, and it may be on another node. Each node therefore announces
// its memory level: the largest partition size that it allows. A leader keeps its partition within
// the lowest level of its replicas' nodes, so no node exceeds its maxmemory. The level is as high
// as possible, so large partitions can use the memory that small ones do not need.
#pragma once

#include <cstdint>
#include <span>

namespace server {

struct PartitionMemory {
  uint64_t bytes = 0;
  uint64_t fixed_bytes = 0;  // The part of `bytes` that eviction cannot free.
};

uint64_t MemoryLevel(std::span<const PartitionMemory> partitions, uint64_t maxmemory);

// Returns the level to announce. It stays at `before` while that is close enough, because every
// change is sent to all nodes.
uint64_t RoundedMemoryLevel(uint64_t level, uint64_t before);

}  // namespace server
