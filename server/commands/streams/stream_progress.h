// A consumer group's progress, counted in entries ever added to the stream. It is unknown if
// entries ahead of the group were deleted. The rules are those of Redis 7.0.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/types/stream.h"

namespace server::commands {

// Records that the next entry, `id`, was delivered to the group.
void Advance(const storage::Stream& stream, storage::StreamGroup& group, storage::StreamId id);

// The number of undelivered entries, or nullopt if it is unknown.
std::optional<int64_t> LagOf(const storage::Stream& stream, const storage::StreamGroup& group);

}  // namespace server::commands
