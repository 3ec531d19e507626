// Logs the effects of deliveries in absolute terms: each pending entry's consumer, delivery time
// and delivery count, and the group's position.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/commands/streams/stream_groups.h"
#include "storage/types/stream.h"

namespace server::commands {

inline constexpr size_t kLoggedIdBytes = 2 * LoggedBytes({}) + 20;  // Two numbers of 20 digits.

// Saturates at the largest count that the log can represent.
constexpr uint64_t NextDelivery(uint64_t deliveries) {
  return deliveries < INT64_MAX ? deliveries + 1 : deliveries;
}

// Logs that these entries are pending for this consumer; all were delivered at the same time.
void LogDelivered(Call& call, const GroupName& name, std::string_view consumer,
                  std::span<const storage::PendingEntry> entries);
// How many entries LogDelivered can still log. `alike`: all were delivered equally often.
size_t DeliveriesMax(const Call& call, const GroupName& name, std::string_view consumer,
                     bool alike);

// Asks for the memory of deliveries before they are made: for the reply, the pending entries and
// the effects. All of it counts as work, so that consumers can drain a full store.
class DeliveryMemory {
 public:
  DeliveryMemory(Call& call, const GroupName& name, std::string_view consumer, bool alike);

  // Each returns whether the deliveries so far fit.
  bool AddReply(size_t bytes);
  bool AddIds(size_t count);
  bool Add(const storage::StreamEntry& entry);
  bool Add(const storage::Stream& stream, storage::StreamId id);  // The entry may be deleted.
  [[nodiscard]] bool Check() { return memory_.Check(); }  // Returns false after an error reply.
  bool refused() const { return memory_.refused(); }
  size_t reply_bytes() const { return reply_bytes_; }  // Includes a refused entry.

 private:
  CommandMemory memory_;
  const size_t logged_bytes_;  // For each delivery.
  MemoryNeed need_;
  size_t reply_bytes_ = 0;
};

// Logs that these entries were released in this order: as an XCLAIM at time 0 for the empty name
// (see storage/types/stream_group.h), which all replicas know. XCLAIM would drop a deleted entry,
// so that is logged as XNACK.
void LogReleased(Call& call, const GroupName& name, const storage::Stream& stream,
                 std::span<const storage::PendingEntry> entries);
void LogAcknowledged(Call& call, const GroupName& name, std::span<const storage::StreamId> ids);
void LogTrimmed(Call& call, std::string_view key, const storage::Stream& stream);
void LogProgress(Call& call, const GroupName& name, const storage::StreamGroup& group);

}  // namespace server::commands
