// What a node tells its peers about its memory, for memory_plan.h.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/keyspace/memory_layers.h"

namespace server {

struct ReplicaMemory {
  uint32_t partition = 0;
  bool leads = false;
  uint64_t bytes = 0;
  storage::MemoryLayers layers = {};
  bool operator==(const ReplicaMemory&) const = default;
};

// Keys that are stored twice while they move may exceed a node's budget by this much.
constexpr uint64_t OverdraftOf(uint64_t budget) { return budget / 16; }
// A full store is a little above its budget, which also varies. It must still take its own backup.
constexpr uint64_t RestoreMarginOf(uint64_t budget) { return budget / 32; }

struct MemoryShares {
  uint64_t budget = 0;  // For all its replicas together. 0 means no limit.
  std::vector<ReplicaMemory> replicas;
  uint64_t capacity = 0;  // What the budget would be without maxmemory, roughly. 0 means unknown.
  bool feeds_redis = false;  // It keeps a stream for Redis replicas, which need values whole.
  // With tiering, what work has lately taken beyond the pool. Followers drop as many values,
  // because they cannot refuse its entries.
  uint64_t work_bytes = 0;
  uint64_t disk_room = 0;  // What `tiering-max-disk 0` comes to on its disk. 0 means unknown.
  bool compresses = false;
  bool operator==(const MemoryShares&) const = default;
};

}  // namespace server
