#include "server/partition/execution/memory/growth_meter.h"

#include <algorithm>

namespace server {

bool GrowthMeter::Allows(const Command& command) {
  constexpr size_t kStepBytes = 16 << 10;
  // An item that grows by a few bytes moves, and leaves a hole of its whole size.
  constexpr size_t kAskedBytes = 16 * kStepBytes;
  if (command.Has(kGrows))
    return base::MayAllocate(memory_.get(), base::MemoryUse::kUpkeep, kAskedBytes);
  Growth& growth = growth_[&command];
  if (growth.unasked_bytes < kStepBytes) return true;
  excess_bytes_ =
      std::min(excess_bytes_, state_.keyspace().charged_bytes() - eviction_.allowance().bytes_max);
  growth.excess_bytes = std::min(growth.excess_bytes, excess_bytes_);
  // The program or other commands may have grown into the room for data. A little must still fit.
  const bool is_little = growth.excess_bytes < state_.keyspace().charged_bytes() / 128;
  // Such a command may pass the followers' budgets by twice as much as others.
  const size_t counted_bytes = is_little ? excess_bytes_ / 2 : excess_bytes_;
  if (counted_bytes > eviction_.allowance().growth_max) {
    memory_.NoteLack(AttemptBudget::kHopeless);
    return false;
  }
  const base::MemoryUse use = is_little ? base::MemoryUse::kWork : base::MemoryUse::kData;
  if (!base::MayAllocate(memory_.get(), use, kAskedBytes)) return false;
  growth.unasked_bytes = 0;
  return true;
}

void GrowthMeter::OnRan(const Command& command, size_t key_bytes_before) {
  Growth& growth = growth_[&command];
  for (size_t* sum : {&growth.unasked_bytes, &growth.excess_bytes, &excess_bytes_}) {
    *sum += state_.keyspace().memory_bytes();
    *sum -= std::min(*sum, key_bytes_before);
  }
}

}  // namespace server
