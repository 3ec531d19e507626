#include "server/memory/execution/write_meter.h"

#include <algorithm>
#include <utility>

#include "base/memory_budget.h"

namespace server {

WriteMeter::WriteMeter(const PartitionState& state, const OpenEntry& entry,
                       const Eviction& eviction, AttemptBudget& memory)
    : state_(state),
      entry_(entry),
      eviction_(eviction),
      memory_(memory),
      first_key_bytes_(state.keyspace().full_bytes()),
      key_bytes_(first_key_bytes_),
      entry_bytes_(entry.bytes()) {}

bool WriteMeter::Admit(size_t bytes, bool grows) {
  unasked_bytes_max_ += 3 * bytes;  // Once in the entry, and up to twice in the keys.
  return bytes <= base::kUnreservedBytes || Ask(bytes, grows);
}

bool WriteMeter::Allows(size_t bytes) {
  // Removed data that an undo log keeps takes no more memory than before.
  const auto change = [](size_t& last, size_t now) {
    return now - std::min(std::exchange(last, now), now);
  };
  unasked_bytes_ += bytes + change(key_bytes_, state_.keyspace().full_bytes()) +
                    change(entry_bytes_, entry_.bytes());
  if (unasked_bytes_ <= unasked_bytes_max_) return true;
  // Deletions must go on in a full store.
  if (!Ask(bytes, /*grows=*/key_bytes_ > first_key_bytes_ + base::kUnreservedBytes)) return false;
  unasked_bytes_ = 0;
  unasked_bytes_max_ = base::kUnreservedBytes;
  return true;
}

bool WriteMeter::Ask(size_t bytes, bool grows) const {
  const base::BudgetRef budget = memory_.get();
  const size_t step_bytes = bytes + base::kUnreservedBytes;
  base::Reservation step(budget, grows ? base::MemoryUse::kData : base::MemoryUse::kRetry);
  const size_t growth = key_bytes_ - std::min(key_bytes_, first_key_bytes_) + bytes;
  if (grows && growth > eviction_.allowance().growth_max) {
    memory_.NoteLack(AttemptBudget::kHopeless);
    return false;
  }
  const size_t logged = entry_.MemoryFor(bytes);
  if (step.Grow(step_bytes) &&
      base::MayAllocate(budget, grows ? base::MemoryUse::kWrite : base::MemoryUse::kRetry, logged))
    return true;
  memory_.NoteLack(step_bytes + logged);
  return false;
}

}  // namespace server
