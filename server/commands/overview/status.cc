#include "server/commands/overview/status.h"

#include <algorithm>
#include <utility>

#include "server/commands/overview/wording.h"

namespace server::overview {
namespace {

using NodeIndexes = std::map<raft::NodeId, size_t>;

NodeRow RowOf(const ClusterNode& node, const ClusterFacts& cluster, NodeFacts* facts) {
  NodeRow row;
  row.node = node;
  row.name = DisplayName(node);
  if (const auto member = cluster.members.find(node.id); member != cluster.members.end())
    row.membership = member->second;
  if (facts != nullptr) {
    row.version = facts->version;
    if (facts->loading) row.health = Health::kLoading;
    if (facts->stopping) row.health = Health::kStopping;
    std::ranges::sort(facts->replicas, {}, &ReplicaFacts::partition);
    for (const ReplicaFacts& replica : facts->replicas) row.keys += replica.keys;
    row.facts = std::move(*facts);
  } else if (!node.connected) {
    row.health = Health::kDown;
  } else {
    row.health = Health::kSilent;
  }
  return row;
}

// Null unless the node has reported a loaded replica.
const ReplicaFacts* LoadedReplica(const NodeRow& node, uint64_t partition) {
  if (!node.facts) return nullptr;
  const std::vector<ReplicaFacts>& all = node.facts->replicas;
  const auto found = std::ranges::lower_bound(all, partition, {}, &ReplicaFacts::partition);
  return found != all.end() && found->partition == partition && found->loaded ? &*found : nullptr;
}

ReplicaRow::State StateOf(const NodeRow& node, const ReplicaFacts* replica, bool leads) {
  using State = ReplicaRow::State;
  if (!node.reachable()) return State::kDown;
  if (leads) return State::kLeader;
  if (!node.facts) return State::kUnknown;
  if (replica == nullptr) return State::kLoading;
  return replica->voter ? State::kFollower : State::kJoining;
}

void AddPartition(const PartitionPlacement& placement, bool has_slots, const NodeIndexes& indexes,
                  Status& status) {
  const size_t id = status.partitions.size();
  PartitionRow& row = status.partitions.emplace_back();
  row.has_slots = has_slots;
  row.term = placement.term;
  const auto leader = indexes.find(placement.leader);
  if (leader != indexes.end() && status.nodes[leader->second].reachable()) {
    row.leader = leader->second;
    ++status.nodes[leader->second].leaders;
  }
  size_t copies = 0;
  for (const raft::NodeId member : placement.replicas) {
    const auto index = indexes.find(member);
    if (index == indexes.end()) continue;
    NodeRow& node = status.nodes[index->second];
    ++node.replicas;
    const ReplicaFacts* replica = LoadedReplica(node, id);
    if (replica != nullptr && (!row.newest || replica->applied > row.newest->applied))
      row.newest = *replica;
    const ReplicaRow::State state = StateOf(node, replica, member == placement.leader);
    copies += state <= ReplicaRow::State::kUnknown ? 1 : 0;
    row.replicas.push_back({index->second, state, std::nullopt});
  }
  if (copies < status.cluster.replication_factor) row.state = PartitionRow::State::kUnderReplicated;
  if (!row.leader) row.state = PartitionRow::State::kNoLeader;
  if (!row.newest) return;
  for (ReplicaRow& each : row.replicas) {
    const ReplicaFacts* replica = LoadedReplica(status.nodes[each.node], id);
    if (replica == nullptr) continue;
    // The nodes report at slightly different moments, so a follower may seem ahead of its leader.
    each.lag = each.node == row.leader ? 0 : row.newest->applied - replica->applied;
  }
  status.keys += row.newest->keys;
  status.data_bytes += row.newest->bytes;
}

void FindStandbyState(Status& status) {
  uint64_t applied = 0;
  for (const NodeRow& node : status.nodes) {
    const ReplicaFacts* replica = LoadedReplica(node, /*partition=*/0);
    if (replica == nullptr || replica->applied < applied) continue;
    applied = replica->applied;
    const uint64_t last = std::to_underlying(StandbyState::kGap);
    status.standby = static_cast<StandbyState>(std::min(node.facts->standby_state, last));
    status.standby_until_ms = node.facts->standby_until_ms;
  }
}

}  // namespace

Status StatusOf(const Topology& topology, ClusterFacts cluster,
                std::map<raft::NodeId, NodeFacts> reports) {
  Status status;
  status.clustered = topology.cluster_enabled;
  status.formed = topology.formed || !status.clustered;
  status.awaits_features =
      !status.formed && !topology.cluster_id.empty() && LacksFeatures(topology.protocol_version);
  status.heals_with_misses = topology.heals_with_misses;
  status.cluster = std::move(cluster);
  for (const ClusterNode& node : topology.nodes) {
    const auto report = reports.find(node.id);
    status.nodes.push_back(
        RowOf(node, status.cluster, report == reports.end() ? nullptr : &report->second));
  }
  std::ranges::stable_sort(status.nodes, {}, &NodeRow::name);
  NodeIndexes indexes;
  for (size_t i = 0; i < status.nodes.size(); ++i) indexes[status.nodes[i].node.id] = i;
  if (const auto self = indexes.find(topology.self); self != indexes.end())
    status.self = self->second;
  for (uint32_t id = 0; id < topology.partitions.size(); ++id)
    AddPartition(topology.partitions[id], !topology.map.SlotsOf(id).empty(), indexes, status);
  FindStandbyState(status);
  size_t voters = 0;
  for (const raft::NodeId voter : topology.control.replicas) {
    const auto index = indexes.find(voter);
    voters += index != indexes.end() && status.nodes[index->second].reachable() ? 1 : 0;
  }
  status.has_majority = !status.clustered || voters * 2 > topology.control.replicas.size();
  return status;
}

}  // namespace server::overview
