#include "server/cluster/placement/round.h"

#include <algorithm>
#include <cassert>

#include "server/cluster/membership/announcement.h"
#include "server/cluster/placement/control_ring.h"

namespace server {

Round::Round(const Registry& registry, const ControlFacts& facts)
    : registry_(registry), facts_(facts), next_(registry) {
  for (const NodeFacts& node : facts.nodes) {
    const std::optional<raft::NodeId> id = NodeIdOf(node.name);
    // A stranger may have the id of a member, but not its name.
    if (id && (!by_id_.contains(*id) || registry.Find(std::string_view(node.name)) != nullptr)) {
      by_id_[*id] = &node;
    }
  }
}

const NodeFacts* Round::FactsOf(const RegistryNode& node) const {
  const auto found = by_id_.find(node.id());
  return found == by_id_.end() || found->second->name != node.name ? nullptr : found->second;
}

bool Round::IsConnected(raft::NodeId node) const {
  const RegistryNode* listed = next_.Find(node);
  const NodeFacts* facts = listed == nullptr ? nullptr : FactsOf(*listed);
  return facts != nullptr && facts->connected;
}

bool Round::IsLeaving(raft::NodeId node) const {
  const RegistryNode* listed = next_.Find(node);
  return listed == nullptr || listed->state != RegistryNode::State::kActive;
}

bool Round::IsDead(raft::NodeId node) const {
  return node != raft::kNobody && IsLeaving(node) && !IsConnected(node);
}

bool Round::IsSettled(uint32_t group) const {
  if (IsTouched(group)) return false;
  const auto found = facts_.settled.find(group);
  return found != facts_.settled.end() && found->second >= next_.PlacementOf(group)->since;
}

bool Round::IsStuckOn(uint32_t group, raft::NodeId replica) const {
  return HasLeader(group) && !IsSettled(group) && !IsTouched(group) && IsDead(replica);
}

std::string Round::UnderReplicationWarning() const {
  const size_t left = RingOf(next_).size();
  if (left >= next_.replication_factor) return "";
  return ": each partition will have " + std::to_string(left) + " replicas, not " +
         std::to_string(next_.replication_factor);
}

void Round::Change(uint32_t group, raft::NodeId from, raft::NodeId to) {
  next_.PlacementOf(group)->Replace(from, to);
  touched_.insert(group);
}

bool Round::Move(uint32_t group, raft::NodeId out, raft::NodeId in) {
  GroupPlacement& placement = *next_.PlacementOf(group);
  std::vector<raft::NodeId>& past = placement.past;
  // Until the group has settled, the node's former replica may be a voter, and a new generation
  // would wipe it. So the group settles first, without `out` or with only its leader.
  if (IsSettled(group) || std::ranges::count(past, in, NodeOf) == 0) {
    const auto fresh = in == raft::kNobody ? in : placement.NextReplicaOn(in);
    if (fresh) Change(group, out, *fresh);
    return fresh.has_value();
  }
  raft::NodeId recalled = raft::kNobody;
  if (placement.replicas.size() == 1) {
    if (!facts_.leaders.contains(group)) return false;
    const auto leader = std::ranges::find(past, facts_.leaders.at(group), NodeOf);
    if (leader == past.end()) return false;
    recalled = *leader;
    past.erase(leader);
  }
  Change(group, out, recalled);
  return true;
}

void Round::ForEachGroup(const std::function<void(uint32_t, GroupPlacement&)>& visit) {
  for (uint32_t id = 0; id < next_.placements.size(); ++id) visit(id, next_.placements[id]);
  visit(kControlGroup, next_.control);
}

void Round::Forget(raft::NodeId node) {
  ForEachGroup([&](uint32_t, GroupPlacement& placement) {
    std::erase_if(placement.past, [&](raft::NodeId id) { return NodeOf(id) == node; });
  });
}

Decision Round::Finish(uint64_t revision) {
  if (next_ == registry_) return {std::nullopt, std::move(why_)};
  next_.RaiseProtocolVersion(kProtocolOf040);  // The edit may need any feature of that release.
  assert(next_.protocol_version >= registry_.protocol_version);  // Logs may depend on it.
  assert(next_.cluster_id == registry_.cluster_id);
  next_.revision = revision;
  // Logs may hold the epochs of moves that only the lost revisions listed.
  constexpr discovery::SlotEpoch kEpochsPossiblyLost = 1 << 16;
  if (EpochOf(revision) != EpochOf(registry_.revision)) next_.map.SkipEpochs(kEpochsPossiblyLost);
  for (const uint32_t group : touched_) next_.PlacementOf(group)->since = revision;
  return {std::move(next_), std::move(why_)};
}

}  // namespace server
