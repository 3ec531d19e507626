// Feeds the heartbeats of all shards to the failure detectors, and reports suspicions to the
// shards.
#pragma once

#include <cstdint>
#include <vector>

#include "server/cluster/membership/peer_watch.h"
#include "server/shard/shard_group.h"

namespace server {

class PeerLiveness {
 public:
  PeerLiveness(const Settings& settings, ShardGroup& shards);

  void Tick(uint64_t now_ms);
  void Forget(raft::NodeId node);
  bool Suspects(raft::NodeId node) const { return watch_.Suspects(node); }
  // All other members, ordered by id. Empty for a single server.
  std::vector<PeerStatus> Describe() const;

 private:
  void OnSuspected(raft::NodeId node);
  void OnTrusted(raft::NodeId node);
  const Topology& topology() const;

  ShardGroup& shards_;
  PeerWatch watch_;
  uint64_t deafness_seen_ = 0;  // See BusyMarks::IsDeaf.
};

}  // namespace server
