// Writes stream ids and entries as replies.
#pragma once

#include <string_view>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/commands/streams/stream_ids.h"
#include "storage/types/stream.h"

namespace server::commands {

inline void ReplyId(Call& call, storage::StreamId id) { call.reply.Bulk(StreamIdText(id).view()); }

// The id, and an array of fields and values.
void ReplyEntry(Call& call, const storage::StreamEntry& entry);
// The same with the idle time and the number of earlier deliveries, for XREADGROUP CLAIM.
void ReplyEntry(Call& call, const storage::StreamEntry& entry, int64_t idle_ms,
                uint64_t deliveries);

// An array of the entries from `first` to `last`, or of `count` of them if there are more.
struct EntryRange {
  storage::StreamId first = storage::kStreamIdMin;
  storage::StreamId last = storage::kStreamIdMax;
  size_t count = SIZE_MAX;
  bool reverse = false;
};
void ReplyEntries(Call& call, const storage::Stream& stream, const EntryRange& range);

// Parses COUNT, where 0 or less means no limit. Returns nullopt after an error reply.
std::optional<size_t> ParseCountOrAll(Call& call, std::string_view text);

// Empty after an error reply.
std::optional<int64_t> ParseNumber(Call& call, std::string_view text,
                                   std::string_view error = kNotAnInteger);

}  // namespace server::commands
