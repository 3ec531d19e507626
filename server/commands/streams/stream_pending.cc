// XACK and XPENDING, which work on delivered but unacknowledged entries.
#include <algorithm>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/count_as.h"
#include "server/commands/streams/stream_groups.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_replies.h"
#include "server/commands/streams/streams.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

using storage::PendingEntry;
using storage::StreamGroup;
using storage::StreamId;

void ReplySummary(Call& call, const StreamGroup& group) {
  call.reply.Array(4);
  call.reply.Integer(static_cast<int64_t>(group.pending().size()));
  if (group.pending().size() == 0) {
    call.reply.Null();
    call.reply.Null();
    return call.reply.NullArray();
  }
  ReplyId(call, group.pending().front().id);
  ReplyId(call, group.pending().back().id);
  const auto has_pending = [](const storage::NamedConsumer& consumer) {
    return consumer.second.pending.size() > 0;
  };
  const storage::StreamConsumers& all = group.consumers();
  call.reply.Array(static_cast<size_t>(std::count_if(all.begin(), all.end(), has_pending)));
  for (const storage::NamedConsumer& consumer : all) {
    if (!has_pending(consumer)) continue;
    call.reply.Array(2);
    call.reply.Bulk(consumer.first);
    call.reply.Bulk(static_cast<int64_t>(consumer.second.pending.size()));
  }
}

struct PendingRequest {
  int64_t idle_min_ms = 0;
  StreamId first;
  StreamId last;
  size_t count = 0;
  std::optional<std::string_view> consumer;
};

// [IDLE ms] start end count [consumer]
std::optional<PendingRequest> ParsePending(Call& call) {
  PendingRequest request;
  size_t at = 3;
  if (EqualsIgnoreCase(call.args[at], "idle")) {
    const auto idle_ms = ParseNumber(call, call.args[4]);
    if (!idle_ms) return std::nullopt;
    request.idle_min_ms = *idle_ms;
    if (call.args.size() < 8) return call.reply.Fail(kSyntaxError);
    at += 2;
  }
  const auto count = ParseNumber(call, call.args[at + 2]);
  if (!count) return std::nullopt;
  request.count = *count > 0 ? static_cast<size_t>(*count) : 0;
  const std::optional<StreamId> first = ParseRangeStart(call, call.args[at]);
  if (!first) return std::nullopt;
  const std::optional<StreamId> last = ParseRangeEnd(call, call.args[at + 1]);
  if (!last) return std::nullopt;
  request.first = *first;
  request.last = *last;
  if (at + 3 < call.args.size()) request.consumer = call.args[at + 3];
  return request;
}

std::vector<PendingEntry> FindPending(Call& call, StreamGroup& group, const PendingRequest& request,
                                      CommandMemory& memory) {
  std::vector<PendingEntry> found;
  if (request.count == 0) return found;
  const auto take = [&](const PendingEntry& entry) {
    if (entry.id > request.last) return false;
    if (!IsIdle(call, entry, request.idle_min_ms)) return true;
    if (!memory.AddTo(found)) return false;
    found.push_back(entry);
    return found.size() < request.count;
  };
  if (!request.consumer) {
    group.pending().ForEachFrom(request.first, take);
  } else if (const storage::NamedConsumer* consumer = group.FindConsumer(*request.consumer)) {
    consumer->second.pending.ForEachFrom(request.first, [&](const storage::PendingId& pending) {
      return take(*group.FindPending(pending.id));
    });
  }
  return found;
}

}  // namespace

void XAck(Call& call) {
  call.set_reads(true);
  const FoundGroup found = FindGroup(call, 1);
  if (!found.ok) return;
  if (found.group == nullptr) return call.reply.Integer(0);
  const std::optional<std::vector<StreamId>> ids = ParseStreamIds(call, call.args.subspan(3));
  if (!ids) return;
  const auto is_pending = [&](StreamId id) { return found.group->FindPending(id) != nullptr; };
  if (std::none_of(ids->begin(), ids->end(), is_pending)) return call.reply.Integer(0);

  const Change change(call, found.item, found.key);
  int64_t acknowledged = 0;
  for (const StreamId id : *ids) {
    if (found.group->Acknowledge(id)) ++acknowledged;
  }
  call.LogAsIs();
  CountAs(call, static_cast<size_t>(acknowledged));
  call.reply.Integer(acknowledged);
}

void XPending(Call& call) {
  const size_t words = call.args.size();
  if (words != 3 && (words < 6 || words > 9)) return call.reply.Error(kSyntaxError);
  std::optional<PendingRequest> request;
  if (words > 3) {
    request = ParsePending(call);
    if (!request) return;
  }
  const FoundGroup found = RequireGroup(call);
  if (found.group == nullptr) return;
  if (!request) return ReplySummary(call, *found.group);

  CommandMemory memory(call);
  const std::vector<PendingEntry> entries = FindPending(call, *found.group, *request, memory);
  if (!memory.Check()) return;
  call.reply.Array(entries.size());
  for (const PendingEntry& entry : entries) {
    call.reply.Array(4);
    ReplyId(call, entry.id);
    call.reply.Bulk(entry.consumer->first);
    call.reply.Integer(entry.released() ? -1 : IdleMsOf(call, entry));
    call.reply.Integer(static_cast<int64_t>(entry.deliveries));
  }
}

}  // namespace server::commands
