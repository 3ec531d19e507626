#include "server/partition/execution/memory/write_meter.h"

#include <algorithm>
#include <utility>

#include "base/memory_budget.h"
#include "server/call/call.h"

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

bool WriteMeter::Admit(size_t bytes, bool grows, base::Reservation& entry_memory) {
  if (bytes <= base::kUnreservedBytes) {
    unasked_bytes_max_ += 3 * bytes;  // Once in the entry, and up to twice in the keys.
    return true;
  }
  const size_t logged_bytes = entry_.MemoryIfReserved(bytes);
  relies_on_reservation_ = logged_bytes != 0;
  unasked_bytes_max_ += 2 * bytes;
  if (!Ask(bytes, logged_bytes, grows)) return false;
  // Without a reservation, the budget would take the growing entry for keys.
  entry_memory = base::Reservation(memory_.get(), base::MemoryUse::kWork);
  if (!entry_memory.Grow(std::min(bytes, logged_bytes))) return false;
  entry_memory.Settle();
  return true;
}

bool WriteMeter::AllowsStep(const base::PackedStrings& args, bool may_grow) {
  size_t bytes = 0;
  if (relies_on_reservation_) {
    for (const std::string_view arg : args) bytes += LoggedBytes(arg);
  }
  if (!relies_on_reservation_ || entry_.HasReserved(may_grow ? bytes : 0))
    return !may_grow || Allows(0);
  // Earlier steps have logged more than their arguments, and the entry is about to move.
  relies_on_reservation_ = false;
  unasked_bytes_max_ = 0;
  return Allows(bytes);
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
  const bool grows = key_bytes_ > first_key_bytes_ + base::kUnreservedBytes;
  if (!Ask(bytes, entry_.MemoryFor(bytes), grows)) return false;
  unasked_bytes_ = 0;
  unasked_bytes_max_ = base::kUnreservedBytes;
  return true;
}

bool WriteMeter::Ask(size_t bytes, size_t logged_bytes, bool grows) const {
  const base::BudgetRef budget = memory_.get();
  const size_t step_bytes = bytes + base::kUnreservedBytes;
  base::Reservation step(budget, grows ? base::MemoryUse::kData : base::MemoryUse::kWork);
  if (grows && bytes > eviction_.GrowthLeft()) {
    memory_.NoteLack(AttemptBudget::kHopeless);
    return false;
  }
  if (step.Grow(step_bytes) && base::MayAllocate(budget, base::MemoryUse::kWork, logged_bytes))
    return true;
  memory_.NoteLack(step_bytes + logged_bytes);
  return false;
}

}  // namespace server
