#include "server/call/command_memory.h"

#include "server/call/errors.h"

namespace server {

void CommandMemory::Hold() {
  AskAsReplica(added_bytes_ - held_.bytes());
  if (refused_) return;
  if (held_.bytes() == 0) held_ = base::Reservation(call_.memory(), base::MemoryUse::kWork);
  refused_ = !held_.Cover(added_bytes_);
  wanted_bytes_ = 2 * added_bytes_;
}

void CommandMemory::Ask(const MemoryNeed& need) {
  asked_bytes_ = need.sum();
  AskAsReplica(need.used + need.stored);
  if (call_.environment_.asked_bytes != nullptr) *call_.environment_.asked_bytes += need.built;
  const base::BudgetRef budget = call_.memory();
  if (refused_ || !budget.may_refuse()) return;
  held_.Settle();
  EffectLog* const log = call_.environment_.log;
  base::Reservation stored(budget, base::MemoryUse::kData);
  if (need.stored + need.built > base::kUnreservedBytes) {
    // Followers repeat the work of a command that is logged as it is. They have a pool too.
    const size_t repeated = need.logged != 0 ? need.logged : added_bytes_ + need.used;
    const size_t borrowed = repeated - std::min(repeated, budget.state().pool_bytes);
    refused_ = (log != nullptr && !log->ReplicasMayHold(need.stored + need.built + borrowed)) ||
               (need.stored != 0 && !stored.Grow(need.stored));
  }
  const size_t logged = log != nullptr && need.logged != 0 ? log->MemoryToLog(need.logged) : 0;
  refused_ = refused_ || !base::MayAllocate(budget, base::MemoryUse::kWork, need.used + logged);
  wanted_bytes_ = added_bytes_ + need.stored + need.used + logged;
}

void CommandMemory::AskAsReplica(size_t bytes) {
  const Call::Environment& environment = call_.environment_;
  if (refused_ || environment.lacking_bytes == nullptr) return;
  *environment.asked_bytes += bytes;
  // The leader has freed what the earlier entries deleted, and this replica may not have yet.
  if (call_.keyspace().has_garbage() &&
      !base::MayAllocate(environment.memory, base::MemoryUse::kUpkeep, bytes))
    call_.keyspace().TakeGarbage().reset();
  refused_ = !base::MayAllocate(environment.memory, base::MemoryUse::kReplica, bytes);
  if (refused_) *environment.lacking_bytes = held_.bytes() + bytes;
}

bool CommandMemory::Fail() {
  if (EffectLog* log = call_.environment_.log) log->OnMemoryLack(wanted_bytes_);
  call_.reply.Error(commands::kNoMemoryForCommand);
  return false;
}

bool MayExtendString(Call& call, const storage::Item* item, size_t size) {
  if (size <= base::kUnreservedBytes || (item != nullptr && size <= item->string().size()))
    return true;
  return call.MayStore(storage::ItemFactory::GrowthBytes(item, size));
}

}  // namespace server
