#include "server/commands/streams/stream_removal.h"

#include <algorithm>
#include <vector>

#include "server/call/numbers.h"
#include "server/commands/streams/stream_effects.h"
#include "server/commands/streams/stream_ids.h"

namespace server::commands {

using storage::StreamId;

std::optional<References> ParseReferences(std::string_view word) {
  if (EqualsIgnoreCase(word, "keepref")) return References::kKeep;
  if (EqualsIgnoreCase(word, "delref")) return References::kDelete;
  if (EqualsIgnoreCase(word, "acked")) return References::kRespect;
  return std::nullopt;
}

bool StreamRemoval::Acknowledge(std::string_view group, StreamId id) {
  if (!IsPending(group, id)) return false;
  std::set<StreamId>& ids = acknowledged_[group];
  if (ids.empty())
    logged_bytes_ += LoggedBytes("xack") + LoggedBytes(key_.key) + LoggedBytes(group);
  ids.insert(id);
  logged_bytes_ += kLoggedIdBytes;
  return true;
}

StreamRemoval::Outcome StreamRemoval::Delete(StreamId id) {
  if (!Release(id)) return Outcome::kReferenced;
  if (!stream_.Contains(id) || !deleted_.insert(id).second) return Outcome::kMissing;
  logged_bytes_ += kLoggedIdBytes;
  return Outcome::kDeleted;
}

bool StreamRemoval::Trim(const storage::Stream::Trim& trim, bool is_admitted) {
  bool at_front = true;
  stream_.ForEach([&](const storage::StreamEntry& entry) {
    const size_t removed = trimmed_ + deleted_.size();
    if (stream_.size() - removed <= trim.length_max && entry.id >= trim.first) return false;
    if ((trim.limit > 0 && removed == trim.limit) || !FitsLog()) return false;
    if ((trim.whole_blocks || !is_admitted) && !FitsMemory()) return false;
    if (references_ == References::kRespect && IsUnread(entry.id)) return false;
    if (!at_front) {
      Delete(entry.id);
    } else if (Release(entry.id)) {
      ++trimmed_;
    } else {
      at_front = false;
    }
    return true;
  });
  return trim.whole_blocks || memory_.Check();
}

size_t StreamRemoval::Apply() {
  const size_t removed = trimmed_ + deleted_.size();
  if (removed == 0 && acknowledged_.empty()) return 0;
  const Change change(call_, &item_, key_);
  for (const auto& [name, ids] : acknowledged_) {
    storage::StreamGroup& group = *stream_.FindGroup(name);
    for (const StreamId id : ids) {
      group.Acknowledge(id);
    }
    LogAcknowledged(call_, {key_.key, name}, std::vector<StreamId>(ids.begin(), ids.end()));
  }
  if (trimmed_ > 0) {
    stream_.TrimTo({.length_max = stream_.size() - trimmed_});
    LogTrimmed(call_, key_.key, stream_);
  }
  if (!deleted_.empty()) ApplyDeletions();
  return removed;
}

bool StreamRemoval::IsUnread(StreamId id) const {
  return std::ranges::any_of(stream_.groups(),
                             [id](const auto& named) { return named.second.last_id() < id; });
}

bool StreamRemoval::IsPending(std::string_view group, StreamId id) const {
  if (stream_.FindGroup(group)->FindPending(id) == nullptr) return false;
  const auto found = acknowledged_.find(group);
  return found == acknowledged_.end() || !found->second.contains(id);
}

bool StreamRemoval::Release(StreamId id) {
  if (references_ == References::kRespect) {
    const auto holds = [&](const auto& named) { return IsPending(named.first, id); };
    return !IsUnread(id) && std::ranges::none_of(stream_.groups(), holds);
  }
  if (references_ == References::kDelete) {
    for (const auto& named : stream_.groups()) Acknowledge(named.first, id);
  }
  return true;
}

void StreamRemoval::ApplyDeletions() {
  for (const StreamId id : deleted_) {
    stream_.Erase(id);
  }
  const std::vector<StreamIdText> texts(deleted_.begin(), deleted_.end());
  std::vector<std::string_view> effect = {"xdel", key_.key};
  for (const StreamIdText& text : texts) effect.push_back(text.view());
  call_.LogEffect(effect);
}

}  // namespace server::commands
