#include "server/commands/streams/stream_replies.h"

#include "server/call/errors.h"
#include "server/call/numbers.h"

namespace server::commands {
namespace {

void ReplyIdAndPairs(Call& call, const storage::StreamEntry& entry) {
  ReplyId(call, entry.id);
  call.reply.Array(entry.pairs * 2);
  entry.ForEach([&call](std::string_view field, std::string_view value) {
    call.reply.Bulk(field);
    call.reply.Bulk(value);
  });
}

}  // namespace

void ReplyEntry(Call& call, const storage::StreamEntry& entry) {
  call.reply.Array(2);
  ReplyIdAndPairs(call, entry);
}

void ReplyEntry(Call& call, const storage::StreamEntry& entry, int64_t idle_ms,
                uint64_t deliveries) {
  call.reply.Array(4);
  ReplyIdAndPairs(call, entry);
  call.reply.Integer(idle_ms);
  call.reply.Integer(static_cast<int64_t>(deliveries));
}

void ReplyEntries(Call& call, const storage::Stream& stream, const EntryRange& range) {
  size_t left = stream.Count(range.first, range.last, range.count);
  call.reply.Array(left);
  if (left == 0) return;
  stream.ForRange(range.first, range.last, range.reverse, [&](const storage::StreamEntry& entry) {
    ReplyEntry(call, entry);
    return --left > 0 && !call.reply.overflowed();
  });
}

std::optional<size_t> ParseCountOrAll(Call& call, std::string_view text) {
  const std::optional<int64_t> count = ParseInteger(text);
  if (!count) return call.reply.Fail(kNotAnInteger);
  return *count > 0 ? static_cast<size_t>(*count) : SIZE_MAX;
}

std::optional<int64_t> ParseNumber(Call& call, std::string_view text, std::string_view error) {
  const std::optional<int64_t> number = ParseInteger(text);
  if (!number) call.reply.Error(error);
  return number;
}

}  // namespace server::commands
