// Decides how much of maxmemory-process the keys may take (docs/internals/process-memory.md). It
// reads no clock and no file.
#pragma once

#include <cstdint>

namespace server {

inline uint64_t Excess(uint64_t bytes, uint64_t allowed) {
  return bytes > allowed ? bytes - allowed : 0;
}

// How close the resident memory is to the limit.
enum class MemoryPressure : uint8_t {
  kNone,
  kNear,      // Fragmentation now takes memory from the keys.
  kHigh,      // Above the target.
  kCritical,  // Half of the way from the target to the limit.
  kOver,
  kExhausted,  // As far above the limit as kCritical is below. Nothing may grow.
};

class ProcessBudget {
 public:
  struct Sample {
    uint64_t now_ms = 0;
    uint64_t limit = 0;      // Not 0.
    uint64_t available = 0;  // Of the container or machine.
    uint64_t resident = 0;
    uint64_t data = 0;   // Keys and values.
    uint64_t waste = 0;  // Fragmentation, and free pages that are still resident.
    // Values are in memory that `data` lacks: a checkpoint is being loaded, or keeps copies of
    // deleted values. Eviction would not help.
    bool copying = false;
    bool is_delayed = false;  // The keys can shrink once a pause or a checkpoint has ended.
    bool freeing = false;     // Deleted values are being freed in the background.
    // A replica is replaying its log, or the holes of that are being closed. Its leader must not
    // evict or refuse for them.
    bool replaying = false;
    uint64_t temporary = 0;  // Reserved for work and writes, or awaited by them.
    uint64_t promised = 0;   // Not resident yet, but reserved, awaited or kept free.
    // The part of the memory kept free that a reader has reserved. It may be resident by now, so it
    // neither raises nor lowers the budget.
    uint64_t lent = 0;
    uint64_t awaited = 0;  // The part of `promised` that work is waiting for.
  };

  // The resident memory at which a full server settles.
  static uint64_t TargetOf(uint64_t limit) { return limit - limit / 16; }
  // The lowest budget for keys. If less is left, something else has taken the memory. Evicting more
  // would not help, and would empty the partitions on all their replicas.
  static uint64_t FloorOf(uint64_t limit) { return TargetOf(limit) / 8 + 1; }
  // How far a store may pass its limit while it runs large work.
  static uint64_t OverdraftOf(uint64_t limit, uint64_t available);
  static MemoryPressure PressureOf(uint64_t limit, uint64_t resident);
  // Whether `free_bytes` of resident pages should return to the system before the next sample.
  static bool NeedsPurge(uint64_t limit, uint64_t resident, uint64_t free_bytes);

  // The memory that should be at the target. Some temporary memory lives above it, and evicts
  // nothing.
  static uint64_t DemandOf(const Sample& sample);

  // Returns the bytes that the keys may take, at least 1.
  uint64_t Update(const Sample& sample);
  // The same without its passing dips: it rises at once, and falls slowly.
  uint64_t lasting_bytes() const { return lasting_bytes_; }
  // The budget of a server that does not evict, after Update with the same sample.
  uint64_t StoreBytes(const Sample& sample) const;
  // Whether the keys have lately stayed above their budget, as when none of them may be evicted.
  bool is_eviction_stuck() const { return updated_ms_ < stuck_until_ms_; }

 private:
  void UpdateSteady(const Sample& sample);
  void WatchEviction(const Sample& sample);

  int64_t bytes_ = 0;
  uint64_t lasting_bytes_ = 0;
  uint64_t steady_bytes_ = 0;  // Like `lasting_bytes_`, but since the keys last grew.
  uint64_t least_data_ = 0;    // Since then.
  uint64_t limit_ = 0;
  uint64_t updated_ms_ = 0;
  uint64_t data_ = 0;
  uint64_t awaited_ = 0;
  uint64_t progressed_ms_ = 0;  // When the keys last shrank, or were within the budget.
  uint64_t stuck_until_ms_ = 0;
};

}  // namespace server
