#include "server/commands/streams/stream_readers.h"

#include "server/call/numbers.h"
#include "server/commands/streams/stream_effects.h"

namespace server::commands {

std::string GroupReader::Encode() const {
  std::string text = std::to_string(claim_ms.value_or(-1));
  text.append(" ").append(std::to_string(group.size())).append(" ").append(group).append(consumer);
  return text;
}

GroupReader GroupReader::Decode(std::string_view text) {
  const auto take = [&text](size_t size) {
    const std::string_view taken = text.substr(0, size);
    text.remove_prefix(taken.size());
    return taken;
  };
  const auto take_number = [&] {
    const int64_t number = ParseInteger(take(text.find(' '))).value_or(-1);
    take(1);
    return number;
  };
  GroupReader reader;
  if (const int64_t claim_ms = take_number(); claim_ms >= 0) reader.claim_ms = claim_ms;
  reader.group = take(static_cast<size_t>(take_number()));
  reader.consumer = text;
  return reader;
}

bool HasEntriesAfter(const storage::Stream& stream, storage::StreamId after) {
  return after < stream.last_id() && stream.Count(*after.Next(), storage::kStreamIdMax, 1) > 0;
}

std::vector<storage::PendingEntry> FindClaimable(const Call& call, const storage::Stream& stream,
                                                 const storage::StreamGroup& group,
                                                 const GroupReader& reader, size_t count) {
  std::vector<storage::PendingEntry> found;
  if (!reader.claim_ms) return found;
  group.ForEachByDelivery([&](const storage::PendingEntry& entry) {
    if (IdleMsOf(call, entry) < *reader.claim_ms) return false;
    if (stream.Contains(entry.id)) found.push_back(entry);
    return found.size() < count;
  });
  return found;
}

storage::NamedConsumer* FindVisibleConsumer(storage::StreamGroup& group, std::string_view name) {
  storage::NamedConsumer* consumer = group.FindConsumer(name);
  return consumer == nullptr || storage::IsHidden(*consumer) ? nullptr : consumer;
}

bool NoteEmptyRead(const Call& call, storage::StreamGroup& group, std::string_view name) {
  storage::NamedConsumer* consumer = FindVisibleConsumer(group, name);
  if (consumer == nullptr) return false;
  if (call.changed_key() != nullptr) return true;  // The client has not asked again.
  group.SetTimes(*consumer, {call.now_ms, consumer->second.times().active_ms});
  return true;
}

Recipient::Recipient(Call& call, const GroupName& name, storage::StreamGroup& group,
                     std::string_view consumer)
    : call_(call),
      name_(name),
      group_(group),
      is_new_(FindVisibleConsumer(group, consumer) == nullptr),
      consumer_(group.FindOrAddConsumer(consumer)) {
  group.SetTimes(consumer_, {call.now_ms, consumer_.second.times().active_ms});
  if (is_new_) call.Notify(KeyEvent::kStream, "xgroup-createconsumer", name.key);
}

void Recipient::Deliver(storage::PendingEntry entry) {
  entry.consumer = &consumer_;
  if (entry.released()) entry.delivered_ms = 1;  // XCLAIM TIME 0 for the empty name.
  group_.SetPending(entry);
  delivered_.push_back(entry);
}

void Recipient::MarkActive() { group_.SetTimes(consumer_, {call_.now_ms, call_.now_ms}); }

void Recipient::Log() {
  if (is_new_ && delivered_.empty()) {
    call_.LogEffect({"xgroup", "createconsumer", name_.key, name_.group, consumer_.first});
  }
  LogDelivered(call_, name_, consumer_.first, delivered_);
}

}  // namespace server::commands
