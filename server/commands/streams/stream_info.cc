// XINFO describes a stream, its groups and their consumers.
#include <algorithm>
#include <iterator>
#include <span>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/streams/stream_groups.h"
#include "server/commands/streams/stream_messages.h"
#include "server/commands/streams/stream_replies.h"
#include "server/commands/streams/streams.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

using storage::Stream;
using storage::StreamGroup;
using storage::StreamId;

constexpr size_t kIdBytes = 16;

// Redis's radix tree stores both parts of an id big-endian.
uint8_t ByteOf(StreamId id, size_t at) {
  const uint64_t part = at < 8 ? id.ms : id.seq;
  return static_cast<uint8_t>(part >> (56 - 8 * (at % 8)));
}

// Counts the radix tree nodes that Redis would need for these block ids: one per branch, common
// prefix and leaf. The ids must be sorted and share their first `depth` bytes.
size_t TreeNodes(std::span<const StreamId> ids, size_t depth) {
  size_t fork = depth;
  while (fork < kIdBytes && ByteOf(ids.front(), fork) == ByteOf(ids.back(), fork)) ++fork;
  size_t nodes = fork > depth ? 2 : 1;
  while (fork < kIdBytes && !ids.empty()) {
    const uint8_t byte = ByteOf(ids.front(), fork);
    const auto end =
        std::find_if(ids.begin(), ids.end(), [&](StreamId id) { return ByteOf(id, fork) != byte; });
    const auto count = static_cast<size_t>(end - ids.begin());
    nodes += TreeNodes(ids.first(count), fork + 1);
    ids = ids.subspan(count);
  }
  return nodes;
}

struct InfoRequest {
  bool full = false;
  size_t count = 10;  // Limits entries and pending entries. Only for `full`.
};

// Empty after an error reply.
std::optional<InfoRequest> ParseInfo(Call& call) {
  const std::span<const std::string_view> options = call.args.subspan(3);
  if (options.empty()) return InfoRequest{};
  const bool has_count = options.size() == 3 && EqualsIgnoreCase(options[1], "count");
  if (!EqualsIgnoreCase(options[0], "full") || !(options.size() == 1 || has_count)) {
    return call.reply.Fail("ERR unknown subcommand or wrong number of arguments for '" +
                           std::string(call.args[1]) + "'. Try XINFO HELP.");
  }
  InfoRequest request{.full = true};
  if (!has_count) return request;
  const std::optional<int64_t> count = ParseInteger(options[2]);
  if (!count) return call.reply.Fail(kNotAnInteger);
  if (*count >= 0) request.count = *count == 0 ? SIZE_MAX : static_cast<size_t>(*count);
  return request;
}

void ReplyField(Call& call, std::string_view name, uint64_t value) {
  call.reply.Bulk(name);
  call.reply.Integer(static_cast<int64_t>(value));
}

void ReplyField(Call& call, std::string_view name, StreamId value) {
  call.reply.Bulk(name);
  ReplyId(call, value);
}

void ReplyProgress(Call& call, const Stream& stream, const StreamGroup& group) {
  call.reply.Bulk("entries-read");
  group.entries_read() == StreamGroup::kUnknown ? call.reply.Null()
                                                : call.reply.Integer(group.entries_read());
  call.reply.Bulk("lag");
  const std::optional<int64_t> lag = LagOf(stream, group);
  lag ? call.reply.Integer(*lag) : call.reply.Null();
}

void ReplyCounters(Call& call, const Stream& stream) {
  const std::vector<StreamId> blocks = stream.BlockIds();
  ReplyField(call, "length", stream.size());
  ReplyField(call, "radix-tree-keys", blocks.size());
  ReplyField(call, "radix-tree-nodes", blocks.empty() ? 1 : TreeNodes(blocks, 0));
  ReplyField(call, "last-generated-id", stream.last_id());
  ReplyField(call, "max-deleted-entry-id", stream.max_deleted_id());
  ReplyField(call, "entries-added", stream.entries_added());
  ReplyField(call, "recorded-first-entry-id", stream.first_id());
}

void ReplyProducers(Call& call, const Stream& stream) {
  using storage::StreamProducers;
  const StreamProducers* producers = stream.producers();
  const StreamProducers::Limits limits = ProducerLimitsOf(call, stream);
  const auto tracked =
      producers != nullptr ? producers->Count(call.now_ms) : StreamProducers::Tracked();
  const auto totals = producers != nullptr ? producers->totals() : StreamProducers::Totals();
  ReplyField(call, "idmp-duration", limits.duration_s);
  ReplyField(call, "idmp-maxsize", limits.messages);
  ReplyField(call, "pids-tracked", tracked.producers);
  ReplyField(call, "iids-tracked", tracked.messages);
  ReplyField(call, "iids-added", totals.added);
  ReplyField(call, "iids-duplicates", totals.duplicates);
}

// Leaves out the hidden consumer, whose empty name sorts first.
auto VisibleConsumersOf(const StreamGroup& group) {
  const storage::StreamConsumers& all = group.consumers();
  const bool hides = !all.empty() && storage::IsHidden(*all.begin());
  struct Visible {
    storage::StreamConsumers::const_iterator first, last;
    size_t size;
    auto begin() const { return first; }
    auto end() const { return last; }
  };
  return Visible{std::next(all.begin(), hides ? 1 : 0), all.end(), all.size() - (hides ? 1 : 0)};
}

void ReplyTime(Call& call, std::string_view name, int64_t time_ms) {
  call.reply.Bulk(name);
  call.reply.Integer(time_ms);
}

void ReplyTimeSince(Call& call, std::string_view name, int64_t time_ms) {
  ReplyTime(call, name, time_ms < 0 ? -1 : std::max<int64_t>(call.now_ms - time_ms, 0));
}

void ReplyEdge(Call& call, std::string_view name, const Stream& stream, bool reverse) {
  call.reply.Bulk(name);
  if (stream.size() == 0) return call.reply.Null();
  stream.ForRange(storage::kStreamIdMin, storage::kStreamIdMax, reverse,
                  [&call](const auto& entry) {
                    ReplyEntry(call, entry);
                    return false;
                  });
}

void ReplyPendingOfGroup(Call& call, const StreamGroup& group, size_t count) {
  size_t left = std::min(count, group.pending().size());
  call.reply.Array(left);
  group.pending().ForEachFrom(storage::kStreamIdMin, [&](const storage::PendingEntry& entry) {
    call.reply.Array(4);
    ReplyId(call, entry.id);
    call.reply.Bulk(entry.consumer->first);
    call.reply.Integer(entry.delivered_ms);
    call.reply.Integer(static_cast<int64_t>(entry.deliveries));
    return --left > 0;
  });
}

void ReplyPendingOfConsumer(Call& call, StreamGroup& group, const storage::StreamConsumer& consumer,
                            size_t count) {
  size_t left = std::min(count, consumer.pending.size());
  call.reply.Array(left);
  consumer.pending.ForEachFrom(storage::kStreamIdMin, [&](const storage::PendingId& pending) {
    const storage::PendingEntry& entry = *group.FindPending(pending.id);
    call.reply.Array(3);
    ReplyId(call, entry.id);
    call.reply.Integer(entry.delivered_ms);
    call.reply.Integer(static_cast<int64_t>(entry.deliveries));
    return --left > 0;
  });
}

void ReplyWholeGroup(Call& call, const Stream& stream, std::string_view name, StreamGroup& group,
                     size_t count) {
  call.reply.Map(8);
  call.reply.Bulk("name");
  call.reply.Bulk(name);
  ReplyField(call, "last-delivered-id", group.last_id());
  ReplyProgress(call, stream, group);
  ReplyField(call, "pel-count", group.pending().size());
  ReplyField(call, "nacked-count", group.released_count());
  call.reply.Bulk("pending");
  ReplyPendingOfGroup(call, group, count);
  call.reply.Bulk("consumers");
  call.reply.Array(VisibleConsumersOf(group).size);
  for (const auto& [consumer_name, consumer] : VisibleConsumersOf(group)) {
    call.reply.Map(5);
    call.reply.Bulk("name");
    call.reply.Bulk(consumer_name);
    ReplyTime(call, "seen-time", consumer.times().seen_ms);
    ReplyTime(call, "active-time", consumer.times().active_ms);
    ReplyField(call, "pel-count", consumer.pending.size());
    call.reply.Bulk("pending");
    ReplyPendingOfConsumer(call, group, consumer, count);
  }
}

}  // namespace

void XInfoStream(Call& call) {
  const auto found = call.FindStream(call.Hash(call.args[2]));
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNoSuchKey);
  const std::optional<InfoRequest> request = ParseInfo(call);
  if (!request) return;
  Stream& stream = *found.value;
  call.reply.Map(request->full ? 15 : 16);
  ReplyCounters(call, stream);
  ReplyProducers(call, stream);
  if (!request->full) {
    ReplyField(call, "groups", stream.groups().size());
    ReplyEdge(call, "first-entry", stream, /*reverse=*/false);
    return ReplyEdge(call, "last-entry", stream, /*reverse=*/true);
  }
  call.reply.Bulk("entries");
  ReplyEntries(call, stream, {.count = request->count});
  call.reply.Bulk("groups");
  call.reply.Array(stream.groups().size());
  for (const auto& [name, unused] : stream.groups()) {
    ReplyWholeGroup(call, stream, name, *stream.FindGroup(name), request->count);
  }
}

void XInfoGroups(Call& call) {
  const auto found = call.FindStream(call.Hash(call.args[2]));
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNoSuchKey);
  call.reply.Array(found.value->groups().size());
  for (const auto& [name, group] : found.value->groups()) {
    call.reply.Map(6);
    call.reply.Bulk("name");
    call.reply.Bulk(name);
    ReplyField(call, "consumers", VisibleConsumersOf(group).size);
    ReplyField(call, "pending", group.pending().size());
    ReplyField(call, "last-delivered-id", group.last_id());
    ReplyProgress(call, *found.value, group);
  }
}

void XInfoConsumers(Call& call) {
  const FoundGroup found = FindGroup(call, 2);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNoSuchKey);
  if (found.group == nullptr) return call.reply.Error(NoSuchGroup(found.name(call)));
  call.reply.Array(VisibleConsumersOf(*found.group).size);
  for (const auto& [name, consumer] : VisibleConsumersOf(*found.group)) {
    call.reply.Map(4);
    call.reply.Bulk("name");
    call.reply.Bulk(name);
    ReplyField(call, "pending", consumer.pending.size());
    ReplyTimeSince(call, "idle", consumer.times().seen_ms);
    ReplyTimeSince(call, "inactive", consumer.times().active_ms);
  }
}

}  // namespace server::commands
