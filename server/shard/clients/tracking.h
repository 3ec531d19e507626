// CLIENT TRACKING: remembers which clients cache this shard's keys, and sends them invalidations.
// Clients of other nodes get theirs through the relay (docs/internals/one-redis.md).
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/system_random.h"
#include "server/cluster/forwarding/remote_trackers.h"
#include "server/cluster/relay.h"
#include "server/partition/notification/tracked_keys.h"
#include "server/shard/clients/clients.h"

namespace server {

class Tracking final : public TrackingApi {
 public:
  using TrackerPtr = TrackedKeys::TrackerPtr;
  using Keys = std::vector<std::string>;

  Tracking(ShardLoop& loop, Clients& clients) : loop_(loop), clients_(clients) {}

  void Track(TrackerPtr tracker, std::function<void()> done) override;
  TrackedKeys& keys() { return keys_; }
  // For a forwarded call. Returns null if its reads are not tracked.
  TrackerPtr TrackerFor(raft::NodeId from, const CallOrigin& origin);

  // A committed change has made copies out of date.
  void OnChange(const KeyNotification& change, bool is_leader);
  void OnClientClosed(const Session& session);
  // Tells this node's clients to drop all copies, and forgets nothing. With `listener_node`, it
  // tells only the clients that redirect their invalidations to that node.
  void InvalidateAllOnNode(raft::NodeId listener_node = raft::kNobody);
  void InvalidateAll();  // Also on the nodes whose clients have read keys here.

  // The home shard's relay calls these three.
  void OnRelayed(raft::NodeId from, const RelayMessage& message);
  void OnStreamStarted(raft::NodeId to);
  void OnStreamReset(raft::NodeId from, bool is_leader);

  void EndIteration();
  void EnforceLimit();  // tracking-table-max-keys

 private:
  // No keys means all keys.
  void Invalidate(const TrackerPtr& reader, const Keys& keys);
  void InvalidateKey(const std::vector<TrackerPtr>& readers, const std::string& key,
                     bool is_leader);
  void AddToBroadcast(const TrackerPtr& reader, const std::string& key);
  bool MayCopy(const std::string& key, size_t readers);
  bool HearsFromLeaders(const Tracker& reader) const;
  void Deliver(const TrackerPtr& reader, const Keys& keys);
  void OnRemoteChange(raft::NodeId from, uint64_t client, const std::string& key, bool by_prefix);
  // Visits a client of this node on its own shard. Calls `missing` there or here if it has left.
  void OnClient(uint64_t client, std::function<void(Tracking&, Session&)> visit,
                std::function<void(Tracking&)> missing = {});
  void SendPrefixes(raft::NodeId to, const Tracker& tracker);
  void AfterPeersKnow(std::function<void()> done);
  // kNobody sends it to all nodes.
  void Send(raft::NodeId to, const RelayMessage& message);

  ShardLoop& loop_;
  Clients& clients_;
  TrackedKeys keys_{base::RandomBits()};
  RemoteTrackers remote_{keys_};
  // BCAST clients get one message for each prefix at the end of the iteration.
  std::map<std::pair<TrackerPtr, std::string>, std::set<std::string>> broadcasts_;
  bool invalidated_all_ = false;  // In this iteration.
  // The copies of keys in this iteration's invalidations. Without memory for them, clients are told
  // to drop all their copies.
  size_t copied_bytes_ = 0;
  base::Reservation copies_;
  bool overflowed_ = false;
};

}  // namespace server
