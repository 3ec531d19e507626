#include "server/memory/execution/growth_meter.h"

#include <algorithm>

namespace server {

bool GrowthMeter::Allows(const Command& command) {
  constexpr size_t kStepBytes = 16 << 10;
  // An item that grows by a few bytes moves, and leaves a hole of its whole size.
  constexpr size_t kAskedBytes = 16 * kStepBytes;
  if (command.Has(kGrows))
    return base::MayAllocate(memory_.get(), base::MemoryUse::kUpkeep, kAskedBytes);
  size_t& unasked = unasked_bytes_[&command];
  if (unasked < kStepBytes) return true;
  excess_bytes_ =
      std::min(excess_bytes_, state_.keyspace().charged_bytes() - eviction_.allowance().bytes_max);
  if (excess_bytes_ > eviction_.allowance().growth_max) {
    memory_.NoteLack(AttemptBudget::kHopeless);
    return false;
  }
  // The program itself may have grown into the room for data. A little must still fit.
  const bool is_little = excess_bytes_ < state_.keyspace().charged_bytes() / 128;
  const base::MemoryUse use = is_little ? base::MemoryUse::kWork : base::MemoryUse::kData;
  if (!base::MayAllocate(memory_.get(), use, kAskedBytes)) return false;
  unasked = 0;
  return true;
}

void GrowthMeter::OnRan(const Command& command, size_t key_bytes_before) {
  for (size_t* sum : {&unasked_bytes_[&command], &excess_bytes_}) {
    *sum += state_.keyspace().memory_bytes();
    *sum -= std::min(*sum, key_bytes_before);
  }
}

}  // namespace server
