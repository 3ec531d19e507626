#include "server/commands/streams/stream_progress.h"

#include <algorithm>
#include <cstdint>

namespace server::commands {
namespace {

using storage::kStreamIdMin;
using storage::Stream;
using storage::StreamGroup;
using storage::StreamId;

// Whether an entry at or after `from` may have been deleted. Deletions before the first entry do
// not count.
bool HasGapFrom(const Stream& stream, StreamId from) {
  const StreamId deleted = stream.max_deleted_id();
  return stream.size() > 0 && deleted != kStreamIdMin && deleted >= stream.first_id() &&
         deleted >= from;
}

// Clamped to the range of a group's counter.
int64_t AddedTo(const Stream& stream) {
  return static_cast<int64_t>(std::min<uint64_t>(stream.entries_added(), INT64_MAX));
}

// How many entries were ever added up to `id`, or StreamGroup::kUnknown.
int64_t CountUpTo(const Stream& stream, StreamId id) {
  const int64_t added = AddedTo(stream);
  const auto size = static_cast<int64_t>(stream.size());
  if (added == 0) return 0;
  if (size == 0 && id <= stream.last_id()) return added;
  if (id == stream.last_id()) return added;
  if (id > stream.last_id()) return StreamGroup::kUnknown;
  const StreamId first = stream.first_id();
  if (stream.max_deleted_id() == kStreamIdMin || stream.max_deleted_id() < first) {
    if (id < first) return added - size;
    if (id == first) return added - size + 1;
  }
  return StreamGroup::kUnknown;
}

}  // namespace

void Advance(const Stream& stream, StreamGroup& group, StreamId id) {
  if (group.entries_read != StreamGroup::kUnknown && !HasGapFrom(stream, id)) {
    group.entries_read += group.entries_read < INT64_MAX ? 1 : 0;
  } else if (stream.entries_added() > 0) {
    group.entries_read = CountUpTo(stream, id);
  }
  group.last_id = id;
}

std::optional<int64_t> LagOf(const Stream& stream, const StreamGroup& group) {
  const int64_t added = AddedTo(stream);
  if (added == 0) return 0;
  const bool counted =
      group.entries_read != StreamGroup::kUnknown && !HasGapFrom(stream, group.last_id);
  const int64_t read = counted ? group.entries_read : CountUpTo(stream, group.last_id);
  if (read == StreamGroup::kUnknown) return std::nullopt;
  return added - read;
}

}  // namespace server::commands
