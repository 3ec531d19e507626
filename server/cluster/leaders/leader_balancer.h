// Hands leaderships over to the preferred replicas or towards the clients, and away from this node
// while it is unfit to lead (docs/internals/failover.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "server/cluster/cluster_events.h"
#include "server/cluster/leaders/leader_table.h"
#include "server/cluster/membership/node_table.h"
#include "server/platform/config/settings.h"

namespace server {

// Whether a node in this state hands over its leaderships. A node that is behind has applied the
// logs of all groups that it leads. A stopping node hands over as part of its shutdown.
constexpr bool ShedsLeaderships(Unfit unfit) {
  return unfit == Unfit::kBusy || unfit == Unfit::kSlow || unfit == Unfit::kFull;
}

class LeaderBalancer {
 public:
  LeaderBalancer(const Settings& settings, const NodeTable& nodes, const LeaderTable& leaders,
                 const ClusterEvents& events)
      : settings_(settings), nodes_(nodes), leaders_(leaders), events_(events) {}

  // Records that this node has become the partition's leader.
  void OnElected(uint32_t partition, uint64_t now_ms) { leads_since_ms_[partition] = now_ms; }
  // `client_rate` is that of this node; see NodeMeasures.
  void Tick(const Registry& registry, uint64_t client_rate, uint64_t now_ms);
  // Returns no leadership of the partition, or of any partition, to `node` before `until_ms`.
  void Withhold(raft::NodeId node, std::optional<uint32_t> partition, uint64_t until_ms);

 private:
  struct Backoff {
    uint64_t next_ms = 0;
    uint64_t tries = 0;
  };

  bool IsWithheld(raft::NodeId node, uint32_t partition, uint64_t now_ms) const;
  void FindMisplaced();
  raft::NodeId BusiestReplica(const Registry& registry, uint64_t own_rate, uint64_t now_ms) const;
  void FollowClients(raft::NodeId busiest, uint64_t now_ms);
  void Balance(const Registry& registry, uint64_t now_ms);
  void Shed(const Registry& registry, uint64_t now_ms);
  bool HandOver(uint32_t partition, const std::vector<raft::NodeId>& replicas, uint64_t now_ms);

  const Settings& settings_;
  const NodeTable& nodes_;
  const LeaderTable& leaders_;
  const ClusterEvents& events_;
  std::map<uint32_t, uint64_t> leads_since_ms_;
  std::vector<uint32_t> misplaced_;  // Partitions that are led here but prefer another leader.
  uint64_t leaders_version_ = 0;     // The version that misplaced_ was computed from.
  std::map<uint32_t, Backoff> shedding_;
  std::map<std::pair<raft::NodeId, std::optional<uint32_t>>, uint64_t> withheld_until_ms_;
  uint64_t last_run_ms_ = 0;
  raft::NodeId busiest_ = raft::kNobody;
  uint64_t busiest_since_ms_ = 0;
  uint64_t asked_ms_ = 0;
  int times_followed_ = 0;
};

}  // namespace server
