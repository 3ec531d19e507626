// What deliveries to consumers have changed, in absolute terms: whom entries are pending for, since
// when and for the how-manieth time, and how far the group has come.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "server/call/call.h"
#include "server/commands/streams/stream_groups.h"
#include "storage/types/stream.h"

namespace server::commands {

// One more, up to what the log can say.
constexpr uint64_t NextDelivery(uint64_t deliveries) {
  return deliveries < INT64_MAX ? deliveries + 1 : deliveries;
}

// Logs that these entries are pending for this consumer; all were delivered at the same time.
void LogDelivered(Call& call, const GroupName& name, std::string_view consumer,
                  std::span<const storage::PendingEntry> entries);
// How many entries LogDelivered can still log. `alike`: all were delivered equally often.
size_t DeliveriesMax(const Call& call, const GroupName& name, std::string_view consumer,
                     bool alike);
void LogAcknowledged(Call& call, const GroupName& name, std::span<const storage::StreamId> ids);
void LogProgress(Call& call, const GroupName& name, const storage::StreamGroup& group);

}  // namespace server::commands
