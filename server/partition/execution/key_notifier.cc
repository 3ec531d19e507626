#include "server/partition/execution/key_notifier.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/call/key_positions.h"

namespace server {

void KeyNotifier::OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                             std::string_view key) {
  if (!Wants(kind)) return;
  Add({.index = entry_.index(),
       .database = database,
       .key = std::string(key),
       .event = std::string(event),
       .readers = {}});
}

// This runs after the command, so that the command's own changes do not invalidate its reads.
void KeyNotifier::TrackReads(const Request& request) {
  const bool reads = request.command->Has(kRead) || request.command->verb() == Verb::kLeaseKey;
  if (tracked_keys_ == nullptr || !reads) return;
  (void)ForEachKey(*request.command, request.args, [&](std::string_view key) {
    tracked_keys_->Remember(key, request.caller.tracker);
  });
}

void KeyNotifier::Track(std::string_view key, const std::shared_ptr<const Tracker>& tracker) {
  if (tracked_keys_ != nullptr) tracked_keys_->Remember(key, tracker);
}

void KeyNotifier::Invalidate(raft::Index index, int database, std::string_view key,
                             uint64_t writer) {
  auto readers = tracked_keys_->Take(key, writer);
  if (readers.empty()) return;
  Add({.index = index,
       .database = database,
       .key = std::string(key),
       .readers = std::move(readers)});
}

void KeyNotifier::InvalidateAll(raft::Index index, int database) {
  Add({.index = index, .database = database, .all_keys = true});
}

void KeyNotifier::Regate(size_t first, raft::Index index) {
  const raft::Index before = first > 0 ? queue_[first - 1].index : 0;
  for (size_t i = first; i < queue_.size(); ++i) queue_[i].index = std::max(before, index);
}

// A reader of a key is no longer tracked, so its invalidation must stay.
void KeyNotifier::DropEventsFrom(size_t first) {
  for (size_t i = first; i < queue_.size(); ++i)
    std::erase_if(queue_[i].readers, [](const auto& reader) { return !reader->prefixes.empty(); });
  const auto is_event = [](const KeyNotification& each) { return !each.event.empty(); };
  queue_.erase(
      std::remove_if(queue_.begin() + static_cast<ptrdiff_t>(first), queue_.end(), is_event),
      queue_.end());
}

// Events of truncated entries never happened. Invalidations stay, since a needless one is harmless.
void KeyNotifier::OnTruncated(raft::Index last_kept) {
  std::erase_if(queue_, [&](const KeyNotification& notification) {
    return notification.index > last_kept && !notification.event.empty();
  });
  // The new log may never grow as long as the old one was.
  for (KeyNotification& each : queue_) each.index = std::min(each.index, last_kept);
}

void KeyNotifier::SendUpTo(raft::Index commit) {
  std::vector<KeyNotification> committed;
  while (!queue_.empty() && queue_.front().index <= commit) {
    committed.push_back(std::move(queue_.front()));
    queue_.pop_front();
  }
  if (!committed.empty()) owner_.OnNotifications(committed);
}

void KeyNotifier::Add(KeyNotification notification) {
  if (!queue_.empty()) notification.index = std::max(notification.index, queue_.back().index);
  queue_.push_back(std::move(notification));
}

}  // namespace server
