// Carries the events of replicas from their shards to the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/node/membership.h"
#include "server/shard/node_events.h"

namespace server {

class ReplicaReports final : public ReplicaEvents {
 public:
  ReplicaReports(ShardGroup& shards, Membership& membership, NodeReplicas& replicas,
                 OrderlyShutdown& shutdown)
      : shards_(shards), membership_(membership), replicas_(replicas), shutdown_(shutdown) {}

  void OnLeader(uint32_t partition, raft::NodeId leader, raft::Term term) override;
  void OnLost(uint32_t partition, const std::string& reason, raft::Position last) override;
  void OnSettled(uint32_t partition, raft::Term term, uint64_t revision) override;
  void OnRecreated(uint32_t partition) override;
  void OnStranded(uint32_t partition, const std::optional<Stranded>& stranded) override;
  void OnConcluded(uint32_t partition, const raft::Position& last) override;

 private:
  void Post(std::function<void()> task);

  ShardGroup& shards_;
  Membership& membership_;
  NodeReplicas& replicas_;
  OrderlyShutdown& shutdown_;
};

}  // namespace server
