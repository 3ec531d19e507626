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

StreamRemoval::StreamRemoval(Call& call, storage::Item& item, const storage::HashedKey& key,
                             References references)
    : call_(call), item_(item), stream_(item.stream()), key_(key), references_(references) {
  if (references == References::kKeep) return;
  for (const auto& [name, group] : stream_.groups()) {
    if (group.pending().size() != 0) holders_.push_back({name, &group});
    read_by_all_ = std::min(read_by_all_.value_or(group.last_id()), group.last_id());
  }
}

bool StreamRemoval::Acknowledge(std::string_view group, StreamId id) {
  return Acknowledge(Holder{group, stream_.FindGroup(group)}, id);
}

bool StreamRemoval::Acknowledge(const Holder& holder, StreamId id) {
  if (!IsPending(holder, id)) return false;
  std::set<StreamId>& ids = acknowledged_[holder.name];
  if (ids.empty())
    logged_bytes_ += LoggedBytes("xack") + LoggedBytes(key_.key) + LoggedBytes(holder.name);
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
  // As in Redis, the limit stops before a block that has more entries than it leaves.
  const std::span<const storage::StreamBlock> blocks = stream_.blocks();
  size_t next_block = 0;
  size_t left_in_block = 0;
  bool at_front = true;
  stream_.ForEach([&](const storage::StreamEntry& entry) {
    const size_t removed = trimmed_ + deleted_.size();
    if (stream_.size() - removed <= trim.length_max && entry.id >= trim.first) return false;
    while (left_in_block == 0) left_in_block = blocks[next_block++].size();
    if ((trim.limit > 0 && removed + left_in_block > trim.limit) || !FitsLog()) return false;
    --left_in_block;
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

bool StreamRemoval::IsPending(const Holder& holder, StreamId id) const {
  if (holder.group->FindPending(id) == nullptr) return false;
  const auto found = acknowledged_.find(holder.name);
  return found == acknowledged_.end() || !found->second.contains(id);
}

bool StreamRemoval::Release(StreamId id) {
  if (references_ == References::kRespect) {
    const auto holds = [&](const Holder& holder) { return IsPending(holder, id); };
    return !IsUnread(id) && std::ranges::none_of(holders_, holds);
  }
  for (const Holder& holder : holders_) Acknowledge(holder, id);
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
