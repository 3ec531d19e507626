// Who hears that keys have changed: gates, watchers, those who wait, and with key_news.h clients.
#include <algorithm>
#include <utility>

#include "server/call/key_positions.h"
#include "server/partition/partition.h"

namespace server {
namespace {

// How far groups have read a stream is not what the stream holds: as in Redis, neither WATCH nor
// CLIENT TRACKING hears of it.
bool ChangesOnlyGroups(const Command* command) {
  return command != nullptr && command->group == "stream" &&
         (command->name.starts_with("xgroup|") || command->name == "xreadgroup" ||
          command->name == "xack" || command->name == "xclaim" || command->name == "xautoclaim");
}

}  // namespace

void Partition::OnChange(int database, const storage::HashedKey& key) {
  if ((event_classes_ & static_cast<uint16_t>(KeyEvent::kNew)) != 0 && !applying_) [[unlikely]]
    TellIfNew(database, key);
  if (!applying_) hazards_.Wrote(key.hash, open_index_);
  if (applying_index_ != 0) hazards_.Wrote(key.hash, applying_index_);
  const bool tracked = tracked_keys_ != nullptr && !tracked_keys_->empty();
  if (tracked || !watches_.empty() || !key_waits_.empty()) [[unlikely]] {
    const bool is_quiet = running_ != nullptr && ChangesOnlyGroups(running_->command) &&
                          keyspace_->database(database).Find(key) != nullptr;
    // Who waits with a group hears that it is gone.
    if (!is_quiet || running_->command->name == "xgroup|destroy") {
      key_waits_.KeyChanged(database, key.key);
    }
    if (!is_quiet) watches_.KeyChanged(database, key.key);
    if (!is_quiet && tracked) TellReaders(database, key.key);
  }
  if (digest_task_ != nullptr) [[unlikely]]
    digest_task_->walk().BeforeChange(database, key);
}

void Partition::OnClear(int database) {
  if (!applying_) hazards_.WroteAll(open_index_);
  if (applying_index_ != 0) hazards_.WroteAll(applying_index_);
  if (digest_task_ != nullptr) digest_task_->walk().BeforeClear(database);
  key_waits_.DatabaseChanged(database, [&](std::string_view key) {
    return keyspace_->database(database).Find(keyspace_->Hash(key)) != nullptr;
  });
  if (tracked_keys_ != nullptr && !tracked_keys_->empty()) {
    AddNotification({.index = changing_index(), .database = database, .all_keys = true});
  }
  if (watches_.empty()) return;
  const storage::Database& cleared = keyspace_->database(database);
  watches_.DatabaseCleared(database, [&](std::string_view key) {
    return cleared.Find(keyspace_->Hash(key)) != nullptr;
  });
}

void Partition::OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                           std::string_view key) {
  if ((event_classes_ & static_cast<uint16_t>(kind)) == 0) return;
  AddNotification({.index = open_index_,
                   .database = database,
                   .key = std::string(key),
                   .event = std::string(event),
                   .readers = {}});
}

// Before a change: a key that is not there yet is about to be.
void Partition::TellIfNew(int database, const storage::HashedKey& key) {
  if (keyspace_->database(database).Find(key) == nullptr) {
    OnKeyEvent(KeyEvent::kNew, "new", database, key.key);
  }
}

// What a command has told (from the `first` news on) that wrote nothing, such as that a key was
// missed, waits for what the command has read: an entry of its own may never come.
void Partition::ChangedNothing(size_t first) {
  const raft::Index before = first > 0 ? notifications_[first - 1].index : 0;
  for (size_t i = first; i < notifications_.size(); ++i) {
    notifications_[i].index = std::max(before, running_read_gate_);
  }
}

// The client that made the change is known on the leader only.
void Partition::TellReaders(int database, std::string_view key) {
  auto readers = tracked_keys_->Take(key, running_ != nullptr ? running_->client : 0);
  if (readers.empty()) return;
  AddNotification({.index = changing_index(),
                   .database = database,
                   .key = std::string(key),
                   .event = {},
                   .readers = std::move(readers)});
}

// After it has run: what it has changed itself it has read in its new state.
void Partition::TrackReads(const Request& request) {
  if (tracked_keys_ == nullptr || (request.command->flags & kRead) == 0) return;
  (void)ForEachKey(*request.command, request.args,
                   [&](std::string_view key) { tracked_keys_->Remember(key, request.tracker); });
}

void Partition::AddNotification(KeyNotification news) {
  if (!notifications_.empty()) news.index = std::max(news.index, notifications_.back().index);
  notifications_.push_back(std::move(news));
}

void Partition::SendNotifications() {
  std::vector<KeyNotification> told;
  while (!notifications_.empty() && notifications_.front().index <= commit_) {
    told.push_back(std::move(notifications_.front()));
    notifications_.pop_front();
  }
  if (!told.empty()) owner_.OnNotifications(*this, told);
}

}  // namespace server
