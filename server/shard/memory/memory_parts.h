// How a node divides maxmemory-process (docs/internals/process-memory.md).
#pragma once

#include <algorithm>
#include <cstdint>

namespace server {

inline uint64_t Excess(uint64_t bytes, uint64_t allowed) {
  return bytes > allowed ? bytes - allowed : 0;
}

// How far the process reaches into the pool without a reservation, or beyond the limit.
enum class MemoryPressure : uint8_t {
  kNone,
  kNear,      // Fragmentation now takes memory from the keys.
  kHigh,      // In the pool.
  kCritical,  // In the last quarter of the pool.
  kOver,
  kExhausted,  // Beyond the overrun. Nothing may grow.
};

struct MemoryParts {
  // `pool` is the value of maxmemory-work, or 0 for the default.
  static MemoryParts Of(uint64_t limit, uint64_t pool) {
    constexpr uint64_t kSmallPoolBytes = 80 << 20;  // For requests of 16 MiB.
    const uint64_t usual = std::max(limit / 16, std::min(limit / 6, kSmallPoolBytes));
    return {.limit = limit, .pool = pool != 0 ? std::min(pool, limit / 2) : usual};
  }
  // What a process can take of a container or machine, and still not be killed.
  static uint64_t SurvivableIn(uint64_t available) { return available - available / 32; }

  // The part of the pool that clients cannot take: for applying the log, and for checkpoints.
  uint64_t upkeep() const { return pool / 16; }
  uint64_t work() const { return pool - upkeep(); }
  // How far a store's keys may pass their part with writes that Redis allows on a full server.
  uint64_t overfill() const { return pool / 4; }
  // The largest request or reply that always finds room, with its four copies and their buffers.
  uint64_t request_max() const { return pool / 19 * 4; }
  // The lowest budget for keys. If less is left, something else has taken the memory. Evicting more
  // would not help, and would empty the partitions on all their replicas.
  uint64_t keys_min() const { return limit / 8 + 1; }
  // The most that one write may make room for.
  uint64_t write_max() const { return limit / 2; }
  uint64_t overrun() const { return limit / 32; }

  // `reserved` is the part of `resident` that work has been granted.
  MemoryPressure PressureOf(uint64_t resident, uint64_t reserved) const {
    if (resident > limit + overrun()) return MemoryPressure::kExhausted;
    if (resident > limit) return MemoryPressure::kOver;
    const uint64_t free_bytes = limit - Excess(resident, std::min(reserved, pool));
    if (free_bytes < pool / 4) return MemoryPressure::kCritical;
    if (free_bytes < pool) return MemoryPressure::kHigh;
    return free_bytes < pool + pool / 4 ? MemoryPressure::kNear : MemoryPressure::kNone;
  }

  uint64_t limit = UINT64_MAX / 4;
  uint64_t pool = 0;
};

}  // namespace server
