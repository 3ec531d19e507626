// CLIENT TRACKING for clients of other nodes, on a shard whose partitions they use.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/partition/execution/partition_call.h"
#include "server/partition/notification/tracked_keys.h"

namespace server {

class RemoteTrackers {
 public:
  explicit RemoteTrackers(TrackedKeys& keys) : keys_(keys) {}

  bool TracksReads(raft::NodeId node, uint64_t client) const;
  std::vector<uint64_t> ReadersOn(raft::NodeId node) const;  // The clients for which that is true.
  // The tracker for a call whose reads are tracked.
  TrackedKeys::TrackerPtr For(raft::NodeId node, const CallOrigin& origin);
  // BCAST. No prefixes end it.
  void SetPrefixes(raft::NodeId node, uint64_t client, std::vector<std::string> prefixes,
                   bool no_loop);
  void RemoveClient(raft::NodeId node, uint64_t client);
  bool RemoveNode(raft::NodeId node);  // False: it had no tracking clients.
  std::vector<raft::NodeId> nodes() const;

 private:
  // The client, and whether it is BCAST. Reads and prefixes arrive on different ways, so neither
  // may replace the other.
  using Key = std::pair<uint64_t, bool>;

  std::shared_ptr<Tracker> Add(raft::NodeId node, uint64_t client,
                               std::vector<std::string> prefixes);
  void Remove(raft::NodeId node, const Key& key);

  TrackedKeys& keys_;
  std::map<raft::NodeId, std::map<Key, std::shared_ptr<Tracker>>> trackers_;
};

}  // namespace server
