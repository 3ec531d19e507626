#include "server/cluster/healing/rebuild_rules.h"

#include <algorithm>
#include <set>
#include <unordered_map>

namespace server {
namespace {

// The members that may hold replicas, by whether they are there.
class Attendance {
 public:
  Attendance(const Registry& registry, const ControlFacts& facts)
      : registry_(registry), facts_(facts) {
    std::unordered_map<std::string_view, const NodeFacts*> connected;
    for (const NodeFacts& node : facts.nodes) {
      if (node.connected) connected[node.name] = &node;
    }
    for (const RegistryNode& node : registry.nodes) {
      if (node.state == RegistryNode::State::kRemoved) continue;
      const auto found = connected.find(node.name);
      if (found != connected.end()) present_[node.id()] = found->second;
      if (node.state != RegistryNode::State::kActive) continue;
      (found != connected.end() ? survivors_ : missing_).push_back(&node);
    }
  }

  const std::vector<const RegistryNode*>& missing() const { return missing_; }

  // A node that has just started cannot tell, so half of the members suffice. But none may have
  // reached the node lately.
  bool IsOverdue(const RegistryNode& node) const {
    const raft::NodeId id = node.id();
    size_t agreed = 0;
    for (const auto& [other, facts] : present_) {
      if (std::ranges::count(facts->absent, node.name) == 0) return false;
      agreed += std::ranges::binary_search(facts->healing.overdue, id);
    }
    return agreed != 0 && agreed * 2 >= present_.size();
  }

  // Returns kOk if the replicas of the missing nodes may be rebuilt.
  HealingStatus::State Obstacle() const {
    using enum HealingStatus::State;
    if (facts_.healing.maintenance) return kMaintenance;
    if (missing_.empty()) return kOk;
    if (!facts_.healing.rebuilds || facts_.moves_max == 0) return kOff;
    // A cache has fenced these nodes, and may have only one copy left.
    if (registry_.healing.leases_since == 0 && AreTooManyMissing()) return kTooManyMissing;
    if (survivors_.size() < registry_.replication_factor) return kTooFewNodes;
    return HasRoom() ? kOk : kNoRoom;
  }

  // Counts the group's replicas that are reachable and have its data.
  size_t Copies(uint32_t group) const {
    const GroupPlacement& placement = *registry_.PlacementOf(group);
    const auto copies =
        static_cast<size_t>(std::ranges::count_if(placement.replicas, [&](raft::NodeId replica) {
          const auto node = present_.find(NodeOf(replica));
          return node != present_.end() && !registry_.healing.fenced.contains(node->first) &&
                 std::ranges::count(node->second->lost, group, &LostReplica::partition) == 0;
        }));
    const auto settled = facts_.settled.find(group);
    if (settled == facts_.settled.end() || settled->second >= placement.since) return copies;
    // A replica is being filled. The one that it replaces counts instead, unless it is gone.
    if (placement.since == 1 || copies <= 1) return copies;
    if (placement.past.empty()) return copies - 1;
    const raft::NodeId before = NodeOf(placement.past.back());
    const bool stays = present_.contains(before) && placement.ReplicaOn(before) == raft::kNobody;
    return stays ? copies : copies - 1;
  }

 private:
  // Many nodes seldom die together. More likely the network has failed, and copying their data
  // would overload the rest. But the cluster is laid out to lose one zone of three.
  bool AreTooManyMissing() const {
    if (missing_.size() < 2 || missing_.size() * 2 <= survivors_.size()) return false;
    const std::string& zone = missing_.front()->zone;
    std::set<std::string_view> others;
    for (const RegistryNode* node : survivors_) {
      if (node->zone != zone) others.insert(node->zone);
    }
    const auto in_zone = [&zone](const RegistryNode* node) { return node->zone == zone; };
    return zone.empty() || others.size() < 2 || !std::ranges::all_of(missing_, in_zone);
  }

  // Each survivor must be able to take an even share of the missing replicas, and a tenth more.
  // Their size is estimated from the survivors' own.
  bool HasRoom() const {
    std::unordered_map<raft::NodeId, double> replicas;
    for (const GroupPlacement& placement : registry_.placements) {
      for (const raft::NodeId replica : placement.replicas) ++replicas[NodeOf(replica)];
    }
    double lacking = 0;
    for (const RegistryNode* node : missing_) lacking += replicas[node->id()];
    double kept = 0;
    double kept_bytes = 0;
    uint64_t spare_bytes = UINT64_MAX;
    for (const RegistryNode* node : survivors_) {
      const NodeRoom& room = present_.at(node->id())->healing.room;
      kept += replicas[node->id()];
      kept_bytes += static_cast<double>(room.stored_bytes);
      spare_bytes = std::min(spare_bytes, room.spare_bytes);
    }
    const double share = lacking / static_cast<double>(survivors_.size());
    return kept == 0 || share * kept_bytes / kept * 1.1 <= static_cast<double>(spare_bytes);
  }

  const Registry& registry_;
  const ControlFacts& facts_;
  std::unordered_map<raft::NodeId, const NodeFacts*> present_;
  std::vector<const RegistryNode*> survivors_;  // On the ring and connected.
  std::vector<const RegistryNode*> missing_;    // On the ring and not connected.
};

}  // namespace

void MarkDeadNodes(Round& round) {
  MaintenanceWindow& window = round.next().healing.maintenance;
  for (const NodeFacts& node : round.facts().nodes) {
    if (node.connected && node.healing.maintenance.stamp > window.stamp)
      window = node.healing.maintenance;
  }
  for (RegistryNode& node : round.next().nodes) {
    if (node.state != RegistryNode::State::kDead || !round.IsConnected(node.id())) continue;
    node.state = RegistryNode::State::kActive;
    round.Log("node " + node.name + " is back, and gets replicas again");
  }
  if (window != round.registry().healing.maintenance) return;  // The facts do not show it yet.
  const Attendance attendance(round.next(), round.facts());
  if (attendance.Obstacle() != HealingStatus::State::kOk) return;
  for (const RegistryNode* node : attendance.missing()) {
    if (!attendance.IsOverdue(*node)) continue;
    round.next().Find(node->id())->state = RegistryNode::State::kDead;
    round.Log("node " + node->name + " is dead: its replicas are rebuilt on the others");
  }
}

bool AreReplicasFilled(const Registry& registry, const ControlFacts& facts) {
  const Attendance attendance(registry, facts);
  const auto is_filled = [&](uint32_t group) {
    const GroupPlacement& placement = *registry.PlacementOf(group);
    const auto settled = facts.settled.find(group);
    return settled != facts.settled.end() && settled->second >= placement.since &&
           attendance.Copies(group) == placement.replicas.size();
  };
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    if (!is_filled(id)) return false;
  }
  return is_filled(kControlGroup);
}

HealingStatus HealingStatusOf(const Registry& registry, const ControlFacts& facts) {
  const Attendance attendance(registry, facts);
  const auto is_at_risk = [&](uint32_t group, size_t copies) {
    return copies == registry.PlacementOf(group)->replicas.size() / 2 + 1;
  };
  // With leases, a partition outlives its replicas but not the control group.
  const bool leased = registry.healing.leases_since != 0;
  const bool control_at_risk = is_at_risk(kControlGroup, attendance.Copies(kControlGroup));
  HealingStatus status{.state = attendance.Obstacle()};
  bool can_rebuild = false;
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    if (registry.map.SlotsOf(id).empty()) continue;
    const size_t copies = attendance.Copies(id);
    if (copies < registry.replication_factor) {
      ++status.under_replicated;
      can_rebuild = can_rebuild || leased || !facts.leaderless.contains(id);
    }
    if (leased ? control_at_risk : is_at_risk(id, copies)) ++status.at_risk;
  }
  using enum HealingStatus::State;
  if (status.state != kOk) return status;
  if (!attendance.missing().empty()) {
    status.state = kWaiting;
  } else if (status.under_replicated != 0) {
    const auto on_ring =
        std::ranges::count(registry.nodes, RegistryNode::State::kActive, &RegistryNode::state);
    const bool has_nodes = on_ring >= int64_t{registry.replication_factor};
    status.state = !has_nodes ? kTooFewNodes : can_rebuild ? kRebuilding : kNoMajority;
  }
  return status;
}

}  // namespace server
