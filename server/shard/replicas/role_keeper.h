// Keeps what the roles of one Redis need beyond the topology: log offsets, and SENTINEL FAILOVER.
// It runs on the home shard, like the partition whose leader is the master.
#pragma once

#include <cstdint>
#include <mutex>

#include "server/api/node_apis.h"
#include "server/cluster/relay.h"

namespace server {

class Shard;

class RoleKeeper final : public RolesApi {
 public:
  RoleKeeper(Shard& home, Relay& relay) : home_(home), relay_(relay) {}

  // Any thread.
  ReplicaOffsets Offsets() override;
  void RequestHandOver(raft::NodeId leader, raft::Term term) override;

  // The home shard only.
  void OnTopology();
  void Tick();
  void OnOffset(raft::NodeId node, raft::Index offset);
  void OnHandOver(raft::Term term);
  raft::Index own_offset() const;
  const ReplicaSet& set() const { return set_; }

 private:
  void SetOffset(raft::NodeId node, raft::Index offset);
  void UpdateOffsets();
  void TryHandOver();

  Shard& home_;
  Relay& relay_;
  ReplicaSet set_;
  std::mutex offsets_mutex_;
  ReplicaOffsets offsets_;
  raft::Term hand_over_term_ = 0;
  uint64_t hand_over_until_ms_ = 0;
};

}  // namespace server
