#include "server/shard/replicas/role_keeper.h"

#include <algorithm>
#include <vector>

#include "server/platform/logging/logging.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/shard.h"

namespace server {

void RoleKeeper::OnTopology() {
  set_ = ReplicaSetOf(*home_.state().topology, home_.settings(), {});
  if (set_.is_master() && set_.epoch > home_.state().deposed_in) home_.state().deposed_in = 0;
}

void RoleKeeper::Tick() {
  UpdateOffsets();
  if (home_.monotonic_ms() < hand_over_until_ms_) TryHandOver();
}

void RoleKeeper::OnOffset(raft::NodeId node, raft::Index offset) {
  if (!set_.is_master()) SetOffset(node, offset);
}

raft::Index RoleKeeper::own_offset() const {
  const PartitionHost* host = home_.hosts().FindStarted(kMasterPartition);
  return host != nullptr ? host->state().executed() : 0;
}

void RoleKeeper::SetOffset(raft::NodeId node, raft::Index offset) {
  const std::lock_guard lock(offsets_mutex_);
  offsets_[node] = offset;
}

void RoleKeeper::UpdateOffsets() {
  const PartitionHost* host = home_.hosts().FindStarted(kMasterPartition);
  if (host == nullptr) return;
  SetOffset(set_.self, host->state().executed());
  if (!host->state().IsLeader()) return;
  for (const raft::Progress& follower : host->core().followers()) {
    SetOffset(NodeOf(follower.id), follower.match);
  }
}

ReplicaOffsets RoleKeeper::Offsets() {
  if (home_.group().IsCurrent(0)) UpdateOffsets();
  const std::lock_guard lock(offsets_mutex_);
  return offsets_;
}

void RoleKeeper::RequestHandOver(raft::NodeId leader, raft::Term term) {
  home_.group().On(0, [this, leader, term](Shard&) {
    if (leader == set_.self) return OnHandOver(term);
    relay_.Send(leader, {RelayMessage::Kind::kHandOver, term});
  });
}

void RoleKeeper::OnHandOver(raft::Term term) {
  static_assert(kHandOverMs >= WarmHandover::kWaitMsMax + 1000);
  home_.state().deposed_in = term;
  hand_over_term_ = term;
  hand_over_until_ms_ = home_.monotonic_ms() + kHandOverMs;
}

// The search starts after this node, so that repeated failovers reach every replica.
void RoleKeeper::TryHandOver() {
  if (set_.epoch != hand_over_term_) return;
  std::vector<ClusterNode> nodes = home_.state().topology->nodes;
  std::rotate(nodes.begin(), std::ranges::find(nodes, set_.self, &ClusterNode::id), nodes.end());
  for (const ClusterNode& node : nodes) {
    if (!node.connected || node.suspected || node.unfit != Unfit::kNo) continue;
    if (!TransferLeadership(home_.hosts(), kMasterPartition, node.id)) {
      PartitionHost* host = home_.hosts().FindStarted(kMasterPartition);
      if (host != nullptr && host->tier().handover().IsAsked(node.id)) return;  // It warms up.
      continue;
    }
    logging::Info("SENTINEL FAILOVER hands the leadership to node {}", node.name);
    hand_over_until_ms_ = 0;
    return;
  }
}

}  // namespace server
