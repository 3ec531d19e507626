// XNACK, which releases pending entries so that any consumer can claim them at once.
#include <algorithm>
#include <string>
#include <vector>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/own_log.h"
#include "server/commands/streams/stream_effects.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/streams.h"

namespace server::commands {
namespace {

using storage::kNoOwner;

struct ReleaseRequest {
  std::span<const std::string_view> ids;
  bool silent = false;                // The last delivery does not count.
  std::optional<int64_t> deliveries;  // FATAL or RETRYCOUNT.
  bool force = false;                 // Also releases entries that are not pending.
};

// Returns nullopt after an error reply.
std::optional<ReleaseRequest> ParseRelease(Call& call) {
  ReleaseRequest request;
  request.silent = EqualsIgnoreCase(call.args[3], "silent");
  if (EqualsIgnoreCase(call.args[3], "fatal")) {
    request.deliveries = INT64_MAX;
  } else if (!request.silent && !EqualsIgnoreCase(call.args[3], "fail")) {
    return call.reply.Fail("ERR mode must be SILENT, FAIL, or FATAL");
  }
  for (size_t at = 4; at < call.args.size();) {
    const std::string_view word = call.args[at++];
    const bool has_value = at < call.args.size();
    if (EqualsIgnoreCase(word, "force")) {
      request.force = true;
    } else if (has_value && EqualsIgnoreCase(word, "retrycount")) {
      request.deliveries = ParseInteger(call.args[at++]);
      if (!request.deliveries) return call.reply.Fail(kNotAnInteger);
      if (*request.deliveries < 0)
        return call.reply.Fail("ERR Invalid RETRYCOUNT value, must be >= 0");
    } else if (has_value && EqualsIgnoreCase(word, "ids")) {
      const std::optional<int64_t> count = ParseInteger(call.args[at++]);
      if (!count || *count < 1 || !FitsInt32(*count))
        return call.reply.Fail("ERR numids must be a positive integer");
      if (static_cast<size_t>(*count) > call.args.size() - at)
        return call.reply.Fail("ERR number of IDs doesn't match numids");
      request.ids = call.args.subspan(at, static_cast<size_t>(*count));
      at += request.ids.size();
    } else {
      return call.reply.Fail("ERR Unrecognized XNACK option '" + Excerpt(word) + "'");
    }
  }
  if (request.ids.empty()) return call.reply.Fail(kSyntaxError);
  return request;
}

uint64_t DeliveriesAfter(const ReleaseRequest& request, const storage::PendingEntry* pending) {
  if (request.deliveries) return static_cast<uint64_t>(*request.deliveries);
  const uint64_t before =
      pending != nullptr ? std::min<uint64_t>(pending->deliveries, INT64_MAX) : 0;
  return request.silent && before > 0 ? before - 1 : before;
}

}  // namespace

void XNack(Call& call) {
  const FoundGroup found = RequireGroup(call);
  if (found.group == nullptr) return;
  const std::optional<ReleaseRequest> request = ParseRelease(call);
  if (!request) return;
  const auto ids = ParseStreamIds(call, request->ids);
  if (!ids) return;
  DeliveryMemory memory(call, found.name(call), kNoOwner, /*alike=*/false);
  memory.AddIds(ids->size());
  if (!memory.Check()) return;
  if (ids->size() > DeliveriesMax(call, found.name(call), kNoOwner, /*alike=*/false)) {
    return call.reply.Error(kTooMuchAtOnce);
  }

  std::optional<Change> change;
  std::vector<storage::PendingEntry> released;
  for (const storage::StreamId id : *ids) {
    const storage::PendingEntry* pending = found.group->FindPending(id);
    const bool exists = found.stream->Contains(id);
    if (pending == nullptr && !(request->force && (exists || FromOwnLog(call)))) continue;
    if (!change) change.emplace(call, found.item, found.key);
    released.push_back({.id = id, .deliveries = DeliveriesAfter(*request, pending)});
    found.group->Release(id, released.back().deliveries);
  }
  LogReleased(call, found.name(call), *found.stream, released);
  call.reply.Integer(static_cast<int64_t>(released.size()));
}

}  // namespace server::commands
