// Describes the memory that eviction can free in a keyspace, in the order in which it would.
#pragma once

#include <array>
#include <cstdint>

namespace storage {

struct MemoryLayer {
  int64_t warmth = 0;  // Lower goes first. It compares between nodes that have the same policy.
  uint64_t bytes = 0;
  bool operator==(const MemoryLayer&) const = default;
};

using MemoryLayers = std::array<MemoryLayer, 4>;  // The coldest first.

}  // namespace storage
