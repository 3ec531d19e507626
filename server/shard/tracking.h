// CLIENT TRACKING: remembers which clients cache this shard's keys, and sends them invalidations.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/io/system_random.h"
#include "server/notification/tracked_keys.h"
#include "server/shard/clients.h"

namespace server {

class Tracking final : public TrackingApi {
 public:
  using TrackerPtr = TrackedKeys::TrackerPtr;
  using Keys = std::vector<std::string>;

  Tracking(ShardLoop& loop, Clients& clients) : loop_(loop), clients_(clients) {}

  void Track(TrackerPtr tracker, std::function<void()> done) override;
  TrackedKeys& keys() { return keys_; }

  // A committed change has made copies out of date.
  void OnChange(const KeyNotification& change, bool is_leader);
  // No keys means all keys.
  void Invalidate(const TrackerPtr& reader, const Keys& keys);
  // Forgets the tracked keys, and tells the clients of all nodes to drop their copies.
  void InvalidateAll();
  // Tells this node's clients only, and forgets nothing.
  void InvalidateAllOnNode();

  void EndIteration();
  void EnforceLimit();  // tracking-table-max-keys

 private:
  void InvalidateKey(const std::vector<TrackerPtr>& readers, const std::string& key);
  void Deliver(const TrackerPtr& reader, const Keys& keys);

  ShardLoop& loop_;
  Clients& clients_;
  TrackedKeys keys_{RandomBits()};
  // BCAST clients get one message for each prefix at the end of the iteration.
  std::map<std::pair<TrackerPtr, std::string>, std::set<std::string>> broadcasts_;
  bool invalidated_all_ = false;  // In this iteration.
};

}  // namespace server
