#include "server/cluster/forwarding/room_grant.h"

#include "base/large_string.h"

namespace server {
namespace {

// The reply moves from buffer to buffer on its way to the socket.
size_t MemoryToReceive(size_t bytes, base::BudgetRef budget) {
  return bytes + (budget.counts_addresses() ? bytes : base::BytesToMove(bytes));
}

}  // namespace

size_t RoomGrant::Offer(const ReplyRoom& room, base::BudgetRef budget) {
  if (room.bytes <= base::kUnreservedBytes) return room.bytes;
  memory_ = base::Reservation(budget, base::MemoryUse::kWork);
  const bool fits =
      !MustReadFirst(room, budget) && memory_.Grow(MemoryToReceive(room.bytes, budget));
  return fits ? room.bytes : base::kUnreservedBytes;
}

bool RoomGrant::Grant(size_t bytes, base::BudgetRef budget) {
  memory_ = base::Reservation(budget, base::MemoryUse::kWork);
  const bool fits = memory_.GrowOrWait(MemoryToReceive(bytes, budget)) == base::Grant::kYes;
  granted_bytes_ = fits ? bytes : 0;
  return fits;
}

bool MustReadFirst(const ReplyRoom& room, base::BudgetRef budget) {
  return room.unsent_bytes != nullptr &&
         !base::MayAllocate(budget, base::MemoryUse::kWork,
                            room.unsent_bytes->load(std::memory_order_relaxed));
}

}  // namespace server
