#include "server/memory/execution/write_meter.h"

#include <algorithm>
#include <utility>

#include "base/memory_budget.h"

namespace server {

WriteMeter::WriteMeter(const PartitionState& state, const OpenEntry& entry,
                       const Eviction& eviction)
    : state_(state),
      entry_(entry),
      eviction_(eviction),
      first_key_bytes_(state.keyspace().memory_bytes()),
      key_bytes_(first_key_bytes_),
      entry_bytes_(entry.bytes()) {}

bool WriteMeter::Admit(size_t bytes, bool grows) {
  unasked_bytes_max_ += 3 * bytes;  // Once in the entry, and up to twice in the keys.
  return bytes <= base::kUnreservedBytes || Ask(bytes, grows);
}

bool WriteMeter::Allows(size_t bytes) {
  // Removed data counts only if an undo log may copy it.
  const bool keeps_removed = state_.keyspace().has_undo_log();
  const auto change = [keeps_removed](size_t& last, size_t now) {
    const size_t before = std::exchange(last, now);
    return (keeps_removed ? std::max(before, now) : now) - std::min(before, now);
  };
  unasked_bytes_ += bytes + change(key_bytes_, state_.keyspace().memory_bytes()) +
                    change(entry_bytes_, entry_.bytes());
  if (unasked_bytes_ <= unasked_bytes_max_) return true;
  // Deletions must go on in a full store.
  if (!Ask(bytes, /*grows=*/key_bytes_ > first_key_bytes_ + base::kUnreservedBytes)) return false;
  unasked_bytes_ = 0;
  unasked_bytes_max_ = base::kUnreservedBytes;
  return true;
}

bool WriteMeter::Ask(size_t bytes, bool grows) const {
  base::MemoryBudget* const budget = state_.options().memory;
  const size_t step_bytes = bytes + base::kUnreservedBytes;
  base::Reservation step(budget, grows ? base::MemoryUse::kData : base::MemoryUse::kWrite);
  const size_t growth = key_bytes_ - std::min(key_bytes_, first_key_bytes_) + bytes;
  return (!grows || growth <= eviction_.allowance().growth_max) && step.Grow(step_bytes) &&
         base::MayAllocate(budget, base::MemoryUse::kWrite, entry_.MemoryFor(bytes));
}

}  // namespace server
