// The controller's checks of operator requests, its progress report, and the first registry.
#include <algorithm>

#include "server/cluster/healing/absent_members.h"
#include "server/cluster/placement/control_ring.h"
#include "server/cluster/placement/controller.h"

namespace server {
namespace {

using State = RegistryNode::State;

bool IsConnected(const ControlFacts& facts, std::string_view name) {
  return std::any_of(facts.nodes.begin(), facts.nodes.end(),
                     [&](const NodeFacts& node) { return node.name == name && node.connected; });
}

// Returns the reason why the cluster needs this node. A removal must leave each group a quorum.
std::optional<std::string> WhyNotWithout(const Registry& registry, const ControlFacts& facts,
                                         std::string_view name) {
  size_t stay = 0;
  size_t connected = 0;
  for (const RegistryNode& other : registry.nodes) {
    if (other.state != State::kActive || other.name == name) continue;
    ++stay;
    connected += IsConnected(facts, other.name);
  }
  if (stay == 0) return "It is the last node";
  // Its replicas need target nodes, and their groups need a majority without it.
  if (connected * 2 <= stay) return "No majority of the nodes that would stay is connected";
  return std::nullopt;
}

bool IsSettled(const Registry& registry, const ControlFacts& facts, uint32_t partition) {
  const auto found = facts.settled.find(partition);
  return found != facts.settled.end() && found->second >= registry.PlacementOf(partition)->since;
}

}  // namespace

const discovery::Placement& TargetCache::Of(const Registry& registry) {
  std::vector<discovery::RingNode> wanted = RingOf(registry);
  if (wanted == ring && registry.replication_factor == replication_factor &&
      placement.replicas.size() == registry.placements.size())
    return placement;
  ring = std::move(wanted);
  replication_factor = registry.replication_factor;
  placement = discovery::Place(ring, static_cast<uint32_t>(registry.placements.size()),
                               replication_factor, SeatsOf(registry));
  return placement;
}

std::optional<std::string> WhyNotForget(const Registry& registry, const ControlFacts& facts,
                                        std::string_view name) {
  const RegistryNode* node = registry.Find(name);
  if (node == nullptr) return "Unknown node " + std::string(name);
  if (node->state != State::kRemoved) {
    if (auto why = WhyReplicasCannotMove(registry, facts, node->id())) return why;
  }
  if (node->state == State::kLeaving || node->state == State::kRemoved) {
    return "The node is leaving or has left";
  }
  return WhyNotWithout(registry, facts, name);
}

std::optional<std::string> WhyNotDrain(const Registry& registry, const ControlFacts& facts,
                                       std::string_view name) {
  const RegistryNode* node = registry.Find(name);
  if (node == nullptr) return "Unknown node " + std::string(name);
  if (node->state == State::kDraining) return "The node is being drained";
  if (node->state != State::kActive && node->state != State::kDead)
    return "The node is leaving or has left";
  if (auto why = WhyNotWithout(registry, facts, name)) return why;

  const auto target = discovery::Place(RingOf(registry, node->id()),
                                       static_cast<uint32_t>(registry.placements.size()),
                                       registry.replication_factor, SeatsOf(registry));
  std::map<raft::NodeId, bool> there;  // By ring position.
  for (const RegistryNode& other : registry.nodes) {
    if (other.state == State::kActive) there[other.seat] = IsConnected(facts, other.name);
  }
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    if (registry.placements[id].ReplicaOn(node->id()) == raft::kNobody) continue;
    const auto& seats = target.replicas[id];
    const auto connected =
        std::count_if(seats.begin(), seats.end(), [&](uint64_t seat) { return there[seat]; });
    if (static_cast<size_t>(connected) * 2 <= seats.size()) {
      return "Partition " + std::to_string(id) + " would be left without a majority";
    }
  }
  return WhyReplicasCannotMove(registry, facts, node->id());
}

bool IsDrained(const Registry& registry, const ControlFacts& facts, std::string_view name) {
  const RegistryNode* node = registry.Find(name);
  if (node == nullptr) return false;
  const auto done = [&](uint32_t partition, const GroupPlacement& placement) {
    if (placement.ReplicaOn(node->id()) != raft::kNobody) return false;
    const bool was = std::any_of(placement.past.begin(), placement.past.end(),
                                 [&](raft::NodeId id) { return NodeOf(id) == node->id(); });
    return !was || IsSettled(registry, facts, partition);
  };
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    if (!done(id, registry.placements[id])) return false;
  }
  return done(kControlGroup, registry.control);
}

RebalanceProgress ProgressOf(const Registry& registry, const ControlFacts& facts,
                             TargetCache& cache) {
  RebalanceProgress progress;
  const discovery::Placement& target = cache.Of(registry);
  std::map<raft::NodeId, raft::NodeId> on_seat;
  for (const RegistryNode& node : registry.nodes) {
    if (node.state == State::kActive) on_seat[node.seat] = node.id();
  }
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    const GroupPlacement& placement = registry.placements[id];
    std::set<raft::NodeId> wanted;
    for (const uint64_t seat : target.replicas[id]) wanted.insert(on_seat[seat]);
    for (const raft::NodeId node : wanted) {
      progress.to_move += placement.ReplicaOn(node) == raft::kNobody;
    }
    for (const raft::NodeId replica : placement.replicas) {
      progress.to_drop += !wanted.contains(NodeOf(replica));
    }
    if (!facts.settled.contains(id)) {
      ++progress.leaderless;
    } else if (!IsSettled(registry, facts, id)) {
      progress.moving.push_back({id, placement.replicas});
    }
  }
  return progress;
}

Registry FirstRegistry(std::string cluster_id, std::vector<RegistryNode> nodes, uint32_t partitions,
                       uint32_t replication_factor) {
  Registry registry;
  registry.cluster_id = std::move(cluster_id);
  registry.replication_factor = replication_factor;
  registry.map = discovery::PartitionMap(partitions);
  registry.nodes = std::move(nodes);
  for (RegistryNode& node : registry.nodes) node.seat = node.id();
  const std::vector<discovery::RingNode> ring = RingOf(registry);
  for (auto& replicas : discovery::Place(ring, partitions, replication_factor).replicas) {
    registry.placements.push_back(
        {.since = 1, .replicas = std::move(replicas), .past = {}, .recreated = raft::kNobody});
  }
  registry.control.replicas = discovery::Place(ring, 1, ControlVoters(ring.size())).replicas[0];
  return registry;
}

}  // namespace server
