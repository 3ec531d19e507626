// Tells when a slow reader must be dropped, because other clients miss the memory that it holds.
#pragma once

#include <cstddef>

#include "base/memory_budget.h"

namespace server {

class Hoarding {
 public:
  // See OutputSource::pinned_bytes.
  static bool Pins(size_t pinned_bytes) { return pinned_bytes > (1 << 20); }

  // Call it once a second. `is_stalled`: the reader holds memory, and has read nothing since.
  bool IsOverdue(bool is_stalled, size_t pinned_bytes, base::BudgetRef memory) {
    constexpr int kStalledSecondsMax = 10;
    constexpr int kPinnedSecondsMax = 30;
    const bool pins = Pins(pinned_bytes);
    stalled_seconds_ = is_stalled ? stalled_seconds_ + 1 : 0;
    pinned_seconds_ = pins ? pinned_seconds_ + 1 : 0;
    if (stalled_seconds_ < kStalledSecondsMax && pinned_seconds_ < kPinnedSecondsMax) return false;
    // Only waiting work misses a buffer. A pinned value may also take the room of keys.
    const base::MemoryBudget::State budget = memory.state();
    return budget.is_awaited || (pins && !base::MayAllocate(memory, base::MemoryUse::kWork,
                                                            budget.pool_bytes + pinned_bytes));
  }

 private:
  int stalled_seconds_ = 0;
  int pinned_seconds_ = 0;
};

}  // namespace server
