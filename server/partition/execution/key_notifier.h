// Queues keyspace notifications and CLIENT TRACKING invalidations until their entry is committed.
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>

#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_owner.h"
#include "server/partition/execution/request.h"
#include "server/partition/notification/key_notification.h"
#include "server/partition/notification/tracked_keys.h"

namespace server {

class KeyNotifier final : public KeyEvents {
 public:
  KeyNotifier(const OpenEntry& entry, PartitionOwner& owner) : entry_(entry), owner_(owner) {}

  // Sets the KeyEvent classes that have subscribers.
  void set_event_classes(uint16_t classes) { event_classes_ = classes; }
  uint16_t event_classes() const { return event_classes_; }
  bool wants_events() const { return event_classes_ != 0; }
  bool Wants(KeyEvent kind) const { return (event_classes_ & static_cast<uint16_t>(kind)) != 0; }
  void OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                  std::string_view key) override;

  // `keys` must outlive this object.
  void set_tracked_keys(TrackedKeys* keys) { tracked_keys_ = keys; }
  bool tracking() const { return tracked_keys_ != nullptr && !tracked_keys_->empty(); }
  void TrackReads(const Request& request);
  void Track(std::string_view key, const std::shared_ptr<const Tracker>& tracker);
  // Both require tracking(). `writer` is the client that made the change, or 0 if it is unknown, as
  // on followers.
  void Invalidate(raft::Index index, int database, std::string_view key, uint64_t writer);
  void InvalidateAll(raft::Index index, int database);

  size_t size() const { return queue_.empty() ? 0 : queue_.size(); }  // empty() is cheaper.
  // Makes the notifications from position `first` on wait for `index` instead of the open entry.
  void Regate(size_t first, raft::Index index);
  void DropEventsFrom(size_t first);
  void OnTruncated(raft::Index last_kept);
  void SendUpTo(raft::Index commit);

 private:
  void Add(KeyNotification notification);

  const OpenEntry& entry_;
  PartitionOwner& owner_;
  uint16_t event_classes_ = 0;
  TrackedKeys* tracked_keys_ = nullptr;
  std::deque<KeyNotification> queue_;  // Sorted by index.
};

}  // namespace server
