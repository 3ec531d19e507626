// XCLAIM and XAUTOCLAIM, which transfer pending entries to another consumer.
#include <algorithm>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/streams/stream_effects.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_replies.h"
#include "server/commands/streams/streams.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

using storage::PendingEntry;
using storage::Stream;
using storage::StreamId;

// Assigns entries to the call's consumer, and collects them for the log and the reply.
class Claims {
 public:
  Claims(Call& call, const FoundGroup& found) : call_(call), found_(found) {}

  const std::vector<PendingEntry>& claimed() const { return claimed_; }
  const std::vector<StreamId>& deleted() const { return deleted_; }

  // Redis creates the consumer only if it claims an entry.
  void Claim(PendingEntry entry) {
    if (consumer_ == nullptr) FindConsumer();
    entry.consumer = consumer_;
    found_.group->SetPending(entry);
    claimed_.push_back(entry);
  }
  // Drops a pending entry that was deleted from the stream.
  void Forget(StreamId id) {
    found_.group->Acknowledge(id);
    deleted_.push_back(id);
  }
  void Log() {
    LogAcknowledged(call_, found_.name(call_), deleted_);
    LogDelivered(call_, found_.name(call_), call_.args[3], claimed_);
  }

 private:
  void FindConsumer() {
    const bool creates = found_.group->FindConsumer(call_.args[3]) == nullptr;
    consumer_ = &found_.group->FindOrAddConsumer(call_.args[3]);
    consumer_->second.seen_ms = call_.now_ms;
    if (creates) call_.Notify(KeyEvent::kStream, "xgroup-createconsumer", found_.key.key);
  }

  Call& call_;
  const FoundGroup& found_;
  storage::NamedConsumer* consumer_ = nullptr;
  std::vector<PendingEntry> claimed_;
  std::vector<StreamId> deleted_;
};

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
  call.reply.Error("ERR Unrecognized XCLAIM option '" + std::string(option) + "'");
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

// The outcome for one id of XCLAIM.
struct ClaimOutcome {
  bool is_forgotten = false;
  std::optional<PendingEntry> claimed;
  bool changes() const { return is_forgotten || claimed; }
};
ClaimOutcome OutcomeOfClaim(const Call& call, const FoundGroup& found, const ClaimRequest& request,
                            StreamId id) {
  const PendingEntry* pending = found.group->FindPending(id);
  if (pending == nullptr && !request.force) return {};
  if (!found.stream->Contains(id)) return {.is_forgotten = pending != nullptr, .claimed = {}};
  if (pending != nullptr && request.idle_min_ms > 0 &&
      call.now_ms - pending->delivered_ms < request.idle_min_ms) {
    return {};
  }
  PendingEntry entry{.id = id, .delivered_ms = DeliveredMs(call, request), .deliveries = 1};
  if (pending != nullptr) entry.deliveries = pending->deliveries;
  if (request.deliveries >= 0) {
    entry.deliveries = static_cast<uint64_t>(request.deliveries);
  } else if (!request.only_ids) {
    entry.deliveries = NextDelivery(entry.deliveries);
  }
  return {.claimed = entry};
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
      if (!count || *count < 1 || *count > kCountMax) {
        call.reply.Error("ERR COUNT must be > 0");
        return std::nullopt;
      }
      request.count = static_cast<size_t>(*count);
    } else if (EqualsIgnoreCase(call.args[i], "justid")) {
      request.only_ids = true;
    } else {
      call.reply.Error(kSyntaxError);
      return std::nullopt;
    }
  }
  return request;
}

// The result of XAUTOCLAIM's scan of the pending entries.
struct Finds {
  std::vector<PendingEntry> claimed;
  std::vector<StreamId> deleted;
  StreamId next;  // The next cursor, or 0-0 at the end.
};
Finds FindClaims(Call& call, const FoundGroup& found, const AutoClaimRequest& request) {
  Finds finds;
  size_t attempts = request.count * 10;
  found.group->pending().ForEachFrom(request.first, [&](const PendingEntry& pending) {
    if (attempts == 0 || finds.claimed.size() + finds.deleted.size() == request.count) {
      finds.next = pending.id;
      return false;
    }
    --attempts;
    if (!found.stream->Contains(pending.id)) {
      finds.deleted.push_back(pending.id);
    } else if (request.idle_min_ms == 0 ||
               call.now_ms - pending.delivered_ms >= request.idle_min_ms) {
      PendingEntry entry = pending;
      entry.delivered_ms = call.now_ms;
      if (!request.only_ids) entry.deliveries = NextDelivery(entry.deliveries);
      finds.claimed.push_back(entry);
    }
    return true;
  });
  return finds;
}

}  // namespace

void XClaim(Call& call) {
  call.set_reads(true);
  const FoundGroup found = RequireGroup(call);
  if (found.group == nullptr) return;
  const std::optional<ClaimRequest> request = ParseClaim(call);
  if (!request) return;
  const auto outcome_of = [&](StreamId id) { return OutcomeOfClaim(call, found, *request, id); };
  const bool moves_on = found.group->last_id < request->last_id;
  const bool changes =
      moves_on || std::any_of(request->ids.begin(), request->ids.end(),
                              [&outcome_of](StreamId id) { return outcome_of(id).changes(); });
  if (!changes) return call.reply.Array(0);
  const GroupName name = found.name(call);
  if (request->ids.size() > DeliveriesMax(call, name, call.args[3], /*alike=*/false)) {
    return call.reply.Error(kTooMuchAtOnce);
  }

  const Change change(call, found.item, found.key);
  Claims claims(call, found);
  for (const StreamId id : request->ids) {
    const ClaimOutcome outcome = outcome_of(id);
    if (outcome.is_forgotten) claims.Forget(id);
    if (outcome.claimed) claims.Claim(*outcome.claimed);
  }
  claims.Log();
  if (moves_on) {
    found.group->last_id = request->last_id;
    LogProgress(call, found.name(call), *found.group);
  }
  ReplyClaimed(call, *found.stream, claims.claimed(), request->only_ids);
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
  // Claim only as many as the log can take. The cursor lets the client continue.
  const size_t fit = DeliveriesMax(call, found.name(call), call.args[3], /*alike=*/false);
  request->count = std::min(request->count, std::max<size_t>(fit, 1));
  const Finds finds = FindClaims(call, found, *request);
  if (!finds.claimed.empty() || !finds.deleted.empty()) {
    const Change change(call, found.item, found.key);
    Claims claims(call, found);
    for (const StreamId id : finds.deleted) claims.Forget(id);
    for (const PendingEntry& entry : finds.claimed) claims.Claim(entry);
    claims.Log();
  }
  call.reply.Array(3);
  ReplyId(call, finds.next);
  ReplyClaimed(call, *found.stream, finds.claimed, request->only_ids);
  call.reply.Array(finds.deleted.size());
  for (const StreamId id : finds.deleted) ReplyId(call, id);
}

}  // namespace server::commands
