// CLIENT TRACKING for clients of other nodes, whose reads are forwarded to this leader.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "server/notification/tracked_keys.h"
#include "server/partition/partition_call.h"

namespace server {

// Sets a remote client's id apart from local ones, since node ids are random. Its own inverse.
constexpr uint64_t RemoteClientId(raft::NodeId node, uint64_t client) { return node ^ client; }

class RemoteTrackers {
 public:
  explicit RemoteTrackers(TrackedKeys& keys) : keys_(keys) {}

  // The tracker for a call; null if its reads are not tracked.
  TrackedKeys::TrackerPtr For(raft::NodeId node, const CallOrigin& origin);
  void RemoveClient(raft::NodeId node, uint64_t client);
  bool RemoveNode(raft::NodeId node);  // False: it had no tracking clients.
  std::vector<raft::NodeId> nodes() const;

 private:
  TrackedKeys& keys_;
  std::map<raft::NodeId, std::map<uint64_t, std::shared_ptr<Tracker>>> trackers_;
};

}  // namespace server
