#include "server/commands/streams/stream_effects.h"

#include <vector>

#include "server/call/numbers.h"
#include "server/commands/streams/stream_ids.h"

namespace server::commands {
namespace {

using storage::PendingEntry;

size_t LoggedDeliveryBytes(const GroupName& name, std::string_view consumer, bool alike) {
  if (alike) return kLoggedIdBytes;
  constexpr size_t kOtherWords = 12;
  return kLoggedIdBytes + kOtherWords * LoggedBytes("retrycount") + LoggedBytes(name.key) +
         LoggedBytes(name.group) + LoggedBytes(consumer);
}

// Redis logs one XCLAIM per entry. Here, entries with the same delivery count share one.
void LogClaim(Call& call, const GroupName& name, std::string_view consumer,
              std::span<const PendingEntry> entries) {
  std::vector<StreamIdText> ids;
  ids.reserve(entries.size());
  for (const PendingEntry& entry : entries) ids.emplace_back(entry.id);
  const Decimal time(entries.front().delivered_ms);
  const Decimal deliveries(static_cast<int64_t>(entries.front().deliveries));

  std::vector<std::string_view> effect = {"xclaim", name.key, name.group, consumer, "0"};
  effect.reserve(ids.size() + 11);
  for (const StreamIdText& id : ids) effect.push_back(id.view());
  effect.insert(effect.end(),
                {"time", time.view(), "retrycount", deliveries.view(), "force", "justid"});
  call.LogEffect(effect);
}

}  // namespace

void LogDelivered(Call& call, const GroupName& name, std::string_view consumer,
                  std::span<const PendingEntry> entries) {
  while (!entries.empty()) {
    size_t equal = 1;
    while (equal < entries.size() && entries[equal].deliveries == entries[0].deliveries) ++equal;
    LogClaim(call, name, consumer, entries.first(equal));
    entries = entries.subspan(equal);
  }
}

void LogReleased(Call& call, const GroupName& name, const storage::Stream& stream,
                 std::span<const PendingEntry> entries) {
  size_t logged = 0;
  for (size_t i = 0; i < entries.size(); ++i) {
    if (stream.Contains(entries[i].id)) continue;
    LogDelivered(call, name, storage::kNoOwner, entries.subspan(logged, i - logged));
    const Decimal deliveries(static_cast<int64_t>(entries[i].deliveries));
    call.LogEffect({"xnack", name.key, name.group, "fail", "ids", "1",
                    StreamIdText(entries[i].id).view(), "retrycount", deliveries.view(), "force"});
    logged = i + 1;
  }
  LogDelivered(call, name, storage::kNoOwner, entries.subspan(logged));
}

size_t DeliveriesMax(const Call& call, const GroupName& name, std::string_view consumer,
                     bool alike) {
  return call.LogBytesLeft() / LoggedDeliveryBytes(name, consumer, alike);
}

DeliveryMemory::DeliveryMemory(Call& call, const GroupName& name, std::string_view consumer,
                               bool alike)
    : memory_(call), logged_bytes_(LoggedDeliveryBytes(name, consumer, alike)) {}

bool DeliveryMemory::AddIds(size_t count) {
  constexpr size_t kDeliveryBytes = 384;
  need_.used += count * kDeliveryBytes;
  need_.logged += count * logged_bytes_;
  return memory_.AllowsGrowing(need_);
}

bool DeliveryMemory::AddReply(size_t bytes) {
  constexpr size_t kCopies = 3;  // The reply doubles its capacity beside the old one.
  reply_bytes_ += bytes;
  need_.used += kCopies * bytes;
  return memory_.AllowsGrowing(need_);
}

bool DeliveryMemory::Add(const storage::StreamEntry& entry) {
  size_t bytes = 0;
  entry.ForEach([&bytes](std::string_view field, std::string_view value) {
    bytes += field.size() + LoggedBytes(value);
  });
  return AddReply(bytes) && AddIds(1);
}

bool DeliveryMemory::Add(const storage::Stream& stream, storage::StreamId id) {
  bool exists = false;
  stream.ForRange(id, id, /*reverse=*/false, [&](const storage::StreamEntry& entry) {
    exists = true;
    return Add(entry);
  });
  return AddIds(exists ? 0 : 1);
}

void LogAcknowledged(Call& call, const GroupName& name, std::span<const storage::StreamId> ids) {
  if (ids.empty()) return;
  std::vector<StreamIdText> texts(ids.begin(), ids.end());
  std::vector<std::string_view> effect = {"xack", name.key, name.group};
  for (const StreamIdText& text : texts) effect.push_back(text.view());
  call.LogEffect(effect);
}

void LogTrimmed(Call& call, std::string_view key, const storage::Stream& stream) {
  const Decimal length(static_cast<int64_t>(stream.size()));
  call.LogEffect({"xtrim", key, "maxlen", "=", length.view()});
}

void LogProgress(Call& call, const GroupName& name, const storage::StreamGroup& group) {
  const StreamIdText last(group.last_id());
  const Decimal read(group.entries_read());
  call.LogEffect(
      {"xgroup", "setid", name.key, name.group, last.view(), "entriesread", read.view()});
}

}  // namespace server::commands
