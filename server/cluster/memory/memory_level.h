// A node's memory level is its budget, rounded down so that it changes rarely. A cluster's only
// partition stays within the lowest level of its replicas' nodes. For several, see memory_plan.h.
#pragma once

#include <algorithm>
#include <cstdint>

namespace server {

// Returns the level to announce. It stays at `before` while that is close enough, because every
// change is sent to all nodes.
inline uint64_t RoundedMemoryLevel(uint64_t level, uint64_t before) {
  const uint64_t step = level / 128;
  const bool holds = before <= level && level - before <= 2 * step;
  // 0 would mean no limit.
  return holds && before != 0 ? before : std::max<uint64_t>(level - step, 1);
}

}  // namespace server
