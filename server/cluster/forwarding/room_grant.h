// The memory that a client's node holds for the reply to one forwarded call; see ReplyRoom.
#pragma once

#include <cstddef>

#include "base/memory_budget.h"
#include "server/partition/execution/reply_room.h"

namespace server {

class RoomGrant {
 public:
  // Returns the room to send with the call: that of `room` if the memory is free, or else what
  // needs no reservation.
  size_t Offer(const ReplyRoom& room, base::BudgetRef budget);
  // Reserves what the leader has asked for. After false, new requests wait for a while.
  [[nodiscard]] bool Grant(size_t bytes, base::BudgetRef budget);
  size_t granted_bytes() const { return granted_bytes_; }

 private:
  base::Reservation memory_;
  size_t granted_bytes_ = 0;
};

// Whether the client has to read first. It gets more room only while as much memory is free as its
// output holds, so a client that does not read leaves half of the memory to the others.
bool MustReadFirst(const ReplyRoom& room, base::BudgetRef budget);

}  // namespace server
