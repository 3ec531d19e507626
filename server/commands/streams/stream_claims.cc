// XCLAIM and XAUTOCLAIM, which transfer pending entries to another consumer.
#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/streams/stream_effects.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_readers.h"
#include "server/commands/streams/stream_replies.h"
#include "server/commands/streams/streams.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

using storage::PendingEntry;
using storage::Stream;
using storage::StreamId;

// What XCLAIM or XAUTOCLAIM does to a group.
struct Claims {
  std::vector<PendingEntry> claimed;
  std::vector<StreamId> deleted;  // Pending entries that have left the stream. They are dropped.
};

// Makes and logs the changes, if there are any. A client's consumer is created in any case.
void ApplyClaims(Call& call, const FoundGroup& found, const Claims& claims) {
  storage::StreamGroup& group = *found.group;
  const std::string_view consumer = call.args[3];
  const bool needs_consumer =
      !claims.claimed.empty() || (!call.applying() && !NoteEmptyRead(call, group, consumer));
  if (!needs_consumer && claims.deleted.empty()) return;
  const Change change(call, found.item, found.key);
  for (const StreamId id : claims.deleted) group.Acknowledge(id);
  LogAcknowledged(call, found.name(call), claims.deleted);
  if (!needs_consumer) return;
  if (call.applying() && consumer == storage::kNoOwner && claims.claimed[0].delivered_ms == 0) {
    for (const PendingEntry& entry : claims.claimed) group.Release(entry.id, entry.deliveries);
    return LogDelivered(call, found.name(call), consumer, claims.claimed);  // This was an XNACK.
  }
  Recipient recipient(call, found.name(call), group, consumer);
  for (const PendingEntry& entry : claims.claimed) recipient.Deliver(entry);
  if (!claims.claimed.empty()) recipient.MarkActive();
  recipient.Log();
}

void ReplyClaimed(Call& call, const Stream& stream, const std::vector<PendingEntry>& claimed,
                  bool only_ids) {
  call.reply.Array(claimed.size());
  for (const PendingEntry& entry : claimed) {
    if (only_ids) {
      ReplyId(call, entry.id);
    } else {
      stream.ForRange(entry.id, entry.id, /*reverse=*/false, [&call](const auto& found) {
        ReplyEntry(call, found);
        return true;
      });
    }
  }
}

struct ClaimRequest {
  int64_t idle_min_ms = 0;
  std::vector<StreamId> ids;
  std::optional<int64_t> delivered_ms;  // Empty: now.
  int64_t deliveries = -1;              // Negative: increment, unless JUSTID is given.
  bool force = false;                   // Also claims entries that are not pending.
  bool only_ids = false;
  StreamId last_id;  // Advances the group's last id to at least this.
};

bool ParseClaimOption(Call& call, size_t& at, ClaimRequest& request) {
  const std::string_view option = call.args[at];
  const bool has_value = at + 1 < call.args.size();
  if (EqualsIgnoreCase(option, "force")) return request.force = true;
  if (EqualsIgnoreCase(option, "justid")) return request.only_ids = true;
  if (has_value && EqualsIgnoreCase(option, "idle")) {
    const auto idle_ms =
        ParseNumber(call, call.args[++at], "ERR Invalid IDLE option argument for XCLAIM");
    if (!idle_ms) return false;
    request.delivered_ms =
        static_cast<int64_t>(static_cast<uint64_t>(call.now_ms) - static_cast<uint64_t>(*idle_ms));
    return true;
  }
  if (has_value && EqualsIgnoreCase(option, "time")) {
    request.delivered_ms =
        ParseNumber(call, call.args[++at], "ERR Invalid TIME option argument for XCLAIM");
    return request.delivered_ms.has_value();
  }
  if (has_value && EqualsIgnoreCase(option, "retrycount")) {
    const auto deliveries =
        ParseNumber(call, call.args[++at], "ERR Invalid RETRYCOUNT option argument for XCLAIM");
    request.deliveries = deliveries.value_or(-1);
    return deliveries.has_value();
  }
  if (has_value && EqualsIgnoreCase(option, "lastid")) {
    const std::optional<StreamId> last = ParseStreamId(call.args[++at]);
    if (!last) call.reply.Error(kInvalidStreamId);
    request.last_id = last.value_or(storage::kStreamIdMin);
    return last.has_value();
  }
  call.reply.Error("ERR Unrecognized XCLAIM option '" + Excerpt(option) + "'");
  return false;
}

std::optional<ClaimRequest> ParseClaim(Call& call) {
  ClaimRequest request;
  const auto idle_ms =
      ParseNumber(call, call.args[4], "ERR Invalid min-idle-time argument for XCLAIM");
  if (!idle_ms) return std::nullopt;
  request.idle_min_ms = std::max<int64_t>(*idle_ms, 0);
  size_t at = 5;
  for (; at < call.args.size(); ++at) {
    const std::optional<StreamId> id = ParseStreamId(call.args[at]);
    if (!id) break;  // Perhaps an option.
    request.ids.push_back(*id);
  }
  for (; at < call.args.size(); ++at) {
    if (!ParseClaimOption(call, at, request)) return std::nullopt;
  }
  return request;
}

// A negative or future time means now, because clients use their own clocks. Times from the log
// were already checked.
int64_t DeliveredMs(const Call& call, const ClaimRequest& request) {
  const int64_t given_ms = request.delivered_ms.value_or(-1);
  if (call.applying() && given_ms >= 0) return given_ms;
  return given_ms < 0 || given_ms > call.now_ms ? call.now_ms : given_ms;
}

Claims FindClaims(const Call& call, const FoundGroup& found, const ClaimRequest& request) {
  Claims claims;
  claims.claimed.reserve(request.ids.size());
  // An id may be given twice, but not if the ids ascend, as those in the log mostly do.
  const bool may_repeat =
      std::ranges::adjacent_find(request.ids, std::greater_equal()) != request.ids.end();
  std::map<StreamId, PendingEntry> earlier;
  for (const StreamId id : request.ids) {
    const auto again = earlier.find(id);
    const PendingEntry* pending =
        again != earlier.end() ? &again->second : found.group->FindPending(id);
    if (pending == nullptr && !request.force) continue;
    if (!found.stream->Contains(id)) {
      if (pending != nullptr) claims.deleted.push_back(id);
      continue;
    }
    if (pending != nullptr && !IsIdle(call, *pending, request.idle_min_ms)) continue;
    PendingEntry entry{.id = id,
                       .delivered_ms = DeliveredMs(call, request),
                       .deliveries = pending != nullptr ? pending->deliveries : 1};
    if (request.deliveries >= 0) {
      entry.deliveries = static_cast<uint64_t>(request.deliveries);
    } else if (!request.only_ids) {
      entry.deliveries = NextDelivery(entry.deliveries);
    }
    claims.claimed.push_back(entry);
    if (may_repeat) earlier[id] = entry;
  }
  return claims;
}

struct AutoClaimRequest {
  int64_t idle_min_ms = 0;
  StreamId first;
  size_t count = 100;
  bool only_ids = false;
};

std::optional<AutoClaimRequest> ParseAutoClaim(Call& call) {
  AutoClaimRequest request;
  const auto idle_ms =
      ParseNumber(call, call.args[4], "ERR Invalid min-idle-time argument for XAUTOCLAIM");
  if (!idle_ms) return std::nullopt;
  request.idle_min_ms = std::max<int64_t>(*idle_ms, 0);
  const std::optional<StreamId> first = ParseRangeStart(call, call.args[5]);
  if (!first) return std::nullopt;
  request.first = *first;
  for (size_t i = 6; i < call.args.size(); ++i) {
    if (EqualsIgnoreCase(call.args[i], "count") && i + 1 < call.args.size()) {
      constexpr int64_t kCountMax = INT64_MAX / 16;
      const std::optional<int64_t> count = ParseInteger(call.args[++i]);
      if (!count || *count < 1 || *count > kCountMax)
        return call.reply.Fail("ERR COUNT must be > 0");
      request.count = static_cast<size_t>(*count);
    } else if (EqualsIgnoreCase(call.args[i], "justid")) {
      request.only_ids = true;
    } else {
      return call.reply.Fail(kSyntaxError);
    }
  }
  return request;
}

// The result of XAUTOCLAIM's scan of the pending entries.
struct Finds : Claims {
  StreamId next;  // The next cursor, or 0-0 at the end.
};
Finds FindClaims(Call& call, const FoundGroup& found, const AutoClaimRequest& request,
                 DeliveryMemory& memory) {
  Finds finds;
  size_t attempts = request.count * 10;
  found.group->pending().ForEachFrom(request.first, [&](const PendingEntry& pending) {
    finds.next = pending.id;
    if (attempts == 0 || finds.claimed.size() + finds.deleted.size() == request.count) return false;
    --attempts;
    if (!found.stream->Contains(pending.id)) {
      if (!memory.AddIds(1)) return false;
      finds.deleted.push_back(pending.id);
    } else if (IsIdle(call, pending, request.idle_min_ms)) {
      if (!(request.only_ids ? memory.AddIds(1) : memory.Add(*found.stream, pending.id)))
        return false;
      PendingEntry entry = pending;
      entry.delivered_ms = call.now_ms;
      if (!request.only_ids) entry.deliveries = NextDelivery(entry.deliveries);
      finds.claimed.push_back(entry);
    }
    finds.next = {};
    return true;
  });
  return finds;
}

}  // namespace

void XClaim(Call& call) {
  call.set_reads(true);
  const FoundGroup found = RequireGroup(call);
  if (found.group == nullptr) return;
  if (!call.MayUse(call.args.size() * 2 * kElementOverheadBytes)) return;
  const std::optional<ClaimRequest> request = ParseClaim(call);
  if (!request) return;
  const Claims claims = FindClaims(call, found, *request);
  const GroupName name = found.name(call);
  if (claims.claimed.size() + claims.deleted.size() >
      DeliveriesMax(call, name, call.args[3], /*alike=*/false)) {
    return call.reply.Error(kTooMuchAtOnce);
  }
  DeliveryMemory memory(call, name, call.args[3], /*alike=*/false);
  for (const PendingEntry& entry : claims.claimed)
    request->only_ids ? memory.AddIds(1) : memory.Add(*found.stream, entry.id);
  if (!memory.Check()) return;
  ApplyClaims(call, found, claims);
  if (found.group->last_id() < request->last_id) {
    const Change change(call, found.item, found.key);
    found.group->SetProgress(request->last_id, found.group->entries_read());
    LogProgress(call, name, *found.group);
  }
  ReplyClaimed(call, *found.stream, claims.claimed, request->only_ids);
}

void XAutoClaim(Call& call) {
  call.set_reads(true);
  // Like Redis, notify a key miss before parsing the options.
  call.Find(call.args[1]);
  call.set_reads(false);
  std::optional<AutoClaimRequest> request = ParseAutoClaim(call);
  if (!request) return;
  const FoundGroup found = RequireGroup(call);
  if (found.group == nullptr) return;
  constexpr size_t kAddressable = size_t{1} << 47;  // More is refused by any allocator.
  if (request->count >= kAddressable / sizeof(StreamId)) {
    return call.reply.Error(
        "ERR Insufficient memory, failed allocating transient memory, COUNT too high.");
  }
  // Claim only as many as the log and the memory can take. The cursor lets the client continue.
  const size_t fit = DeliveriesMax(call, found.name(call), call.args[3], /*alike=*/false);
  request->count = std::min(request->count, std::max<size_t>(fit, 1));
  DeliveryMemory memory(call, found.name(call), call.args[3], /*alike=*/false);
  const Finds finds = FindClaims(call, found, *request, memory);
  if (finds.claimed.empty() && finds.deleted.empty() && !memory.Check()) return;
  ApplyClaims(call, found, finds);
  call.reply.Array(3);
  ReplyId(call, finds.next);
  ReplyClaimed(call, *found.stream, finds.claimed, request->only_ids);
  call.reply.Array(finds.deleted.size());
  for (const StreamId id : finds.deleted) ReplyId(call, id);
}

}  // namespace server::commands
