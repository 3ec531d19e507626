#include "server/cluster/placement/controller.h"

#include <algorithm>
#include <unordered_map>

#include "server/cluster/healing/repair_rules.h"
#include "server/cluster/placement/control_ring.h"
#include "server/cluster/placement/home_rules.h"
#include "server/cluster/placement/resize_rules.h"
#include "server/cluster/placement/round.h"

namespace server {
namespace {

using State = RegistryNode::State;

bool Has(const std::vector<raft::NodeId>& ids, raft::NodeId id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

// Returns a member that this node does not reach, and that some connected member does not list as
// absent. It may run a version before 0.4.0, whose links this node refuses. Null if there is none.
const RegistryNode* FindUnreachedMember(const Round& round) {
  for (const RegistryNode& node : round.next().nodes) {
    if (node.state == State::kRemoved || round.IsConnected(node.id())) continue;
    const auto may_reach = [&](const NodeFacts& other) {
      return other.connected && round.next().IsMember(other.name) &&
             std::ranges::count(other.absent, node.name) == 0;
    };
    if (std::ranges::any_of(round.facts().nodes, may_reach)) return &node;
  }
  return nullptr;
}

// A disconnected member holds the version back, because it may return with the last release.
void RaiseProtocolVersion(Round& round) {
  uint32_t common = kProtocolVersion;
  for (const RegistryNode& node : round.next().nodes) {
    if (node.state == State::kRemoved) continue;
    const NodeFacts* facts = round.FactsOf(node);
    const bool is_known = facts != nullptr && facts->connected;
    common = std::min(common, is_known ? facts->protocol_version : kProtocolOf040);
  }
  round.next().RaiseProtocolVersion(std::max(common, kProtocolOf040));
  if (round.next().protocol_version != round.registry().protocol_version)
    round.Log("it speaks protocol version " + std::to_string(round.next().protocol_version));
}

void UpdateAddressesAndZones(Round& round) {
  for (RegistryNode& node : round.next().nodes) {
    const NodeFacts* facts = node.state == State::kRemoved ? nullptr : round.FactsOf(node);
    if (facts == nullptr || !facts->connected) continue;
    if (!facts->stable_name.empty()) node.stable_name = facts->stable_name;
    node.zone = facts->zone;
  }
}

void StartLeaving(Round& round) {
  for (const std::string& name : round.facts().forget) {
    if (WhyNotForget(round.next(), round.facts(), name)) continue;
    const RegistryNode* node = round.next().Find(std::string_view(name));
    round.next().Find(node->id())->state = State::kLeaving;
    round.Log("node " + name + " is to leave" + round.UnderReplicationWarning());
  }
}

void StartDraining(Round& round) {
  for (const std::string& name : round.facts().drain) {
    const RegistryNode* node = round.next().Find(std::string_view(name));
    if (node == nullptr || WhyNotDrain(round.next(), round.facts(), name)) continue;
    round.next().Find(node->id())->state = State::kDraining;
    round.Log("node " + name + " is drained" + round.UnderReplicationWarning());
  }
  for (const std::string& name : round.facts().undrain) {
    const RegistryNode* node = round.next().Find(std::string_view(name));
    if (node == nullptr || node->state != State::kDraining) continue;
    round.next().Find(node->id())->state = State::kActive;
    round.Log("node " + name + " is drained no more");
  }
}

// The order determines only the preferred leader.
void Order(GroupPlacement& placement, const std::vector<raft::NodeId>& target) {
  if (placement.replicas.size() != target.size()) return;
  std::vector<raft::NodeId> ordered;
  for (const raft::NodeId node : target) {
    const raft::NodeId replica = placement.ReplicaOn(node);
    if (replica == raft::kNobody) return;
    ordered.push_back(replica);
  }
  placement.replicas = std::move(ordered);
}

// Returns how many partitions may be unsettled when the replica `out` starts to move. The loss of a
// zone leaves most partitions short, so all survivors rebuild the replicas of dead nodes together.
size_t MovesMax(const Round& round, raft::NodeId out) {
  const Registry& registry = round.next();
  const RegistryNode* node = out == raft::kNobody ? nullptr : registry.Find(out);
  if (node == nullptr || node->state != State::kDead) return round.facts().moves_max;
  const int64_t active = std::ranges::count(registry.nodes, State::kActive, &RegistryNode::state);
  const int64_t spare = std::max<int64_t>(active - registry.replication_factor, 1);
  return round.facts().moves_max * static_cast<size_t>(spare);
}

void MoveOne(Round& round, uint32_t id, const std::vector<raft::NodeId>& target, bool only_leaving,
             size_t& unsettled) {
  GroupPlacement& placement = round.next().placements[id];
  raft::NodeId out = raft::kNobody;
  for (const raft::NodeId replica : placement.replicas) {
    if (Has(target, NodeOf(replica))) continue;
    const bool leaves = round.IsLeaving(replica);
    if (only_leaving && !leaves) continue;
    // Prefer to remove a replica whose node is both leaving and disconnected.
    if (out == raft::kNobody || (leaves && !round.IsConnected(replica))) out = replica;
  }
  raft::NodeId in = raft::kNobody;
  for (const raft::NodeId node : target) {
    if (in == raft::kNobody && placement.ReplicaOn(node) == raft::kNobody &&
        round.IsConnected(node) && !round.next().healing.fenced.contains(node)) {
      in = node;
    }
  }
  if (only_leaving && out == raft::kNobody) return;
  if (out == raft::kNobody && in == raft::kNobody) return Order(placement, target);
  const bool too_few = placement.replicas.size() < target.size();
  const bool too_many = placement.replicas.size() > target.size();
  if (too_few && !round.IsDead(out)) out = raft::kNobody;  // Add before removing.
  if (in == raft::kNobody && !too_many) return;
  if (too_many) in = raft::kNobody;

  const bool stuck = round.IsStuckOn(id, out);  // Removing it does not count as another move.
  if (!stuck && (!round.IsSettled(id) || unsettled >= MovesMax(round, out))) return;
  if (!stuck) ++unsettled;
  if (round.Move(id, out, in)) round.Log("partition " + std::to_string(id) + " moves");
}

void Move(Round& round, const discovery::Placement& target) {
  // A partition that may never have a leader again must not block other moves.
  size_t unsettled = 0;
  for (uint32_t id = 0; id < round.next().placements.size(); ++id) {
    unsettled += round.IsSettled(id) || round.facts().leaderless.contains(id) ? 0 : 1;
  }
  std::unordered_map<uint64_t, raft::NodeId> on_seat;
  for (const RegistryNode& node : round.next().nodes) {
    if (node.state == State::kActive) on_seat[node.seat] = node.id();
  }
  // Replicas on leaving nodes move first, because an operator is waiting.
  for (const bool leaving : {true, false}) {
    for (uint32_t id = 0; id < round.next().placements.size(); ++id) {
      std::vector<raft::NodeId> nodes;
      for (const uint64_t seat : target.replicas[id]) nodes.push_back(on_seat[seat]);
      if (!nodes.empty()) MoveOne(round, id, nodes, leaving, unsettled);
    }
  }
}

raft::NodeId LeastUseful(const Round& round, const GroupPlacement& placement) {
  for (const raft::NodeId replica : placement.replicas) {
    if (!round.IsConnected(replica)) return replica;
  }
  return placement.replicas.back();
}

// Counts the control group's voters in the zone of `node`, except `without`. An unknown zone has
// none.
size_t VotersInZoneOf(const Registry& registry, raft::NodeId node, raft::NodeId without) {
  const std::string& zone = registry.Find(node)->zone;
  if (zone.empty()) return 0;
  return static_cast<size_t>(std::ranges::count_if(
      registry.control.replicas,
      [&](raft::NodeId voter) { return voter != without && registry.Find(voter)->zone == zone; }));
}

// Returns the first connected candidate in ring order whose zone has the fewest voters, or kNobody.
raft::NodeId NextVoter(const Round& round, const std::vector<discovery::RingNode>& ring,
                       raft::NodeId out) {
  const Registry& registry = round.next();
  raft::NodeId best = raft::kNobody;
  size_t fewest = SIZE_MAX;
  const auto order = discovery::Place(ring, 1, static_cast<uint32_t>(ring.size()));
  for (const uint64_t seat : order.replicas[0]) {
    const raft::NodeId node = NodeOnSeat(registry, seat);
    if (registry.control.ReplicaOn(node) != raft::kNobody || !round.IsConnected(node)) continue;
    const size_t voters = VotersInZoneOf(registry, node, out);
    if (voters >= fewest) continue;
    best = node;
    fewest = voters;
  }
  return best;
}

// Moves a voter out of a zone that has a majority of them, because its loss would stop all healing.
void SpreadControl(Round& round, const std::vector<discovery::RingNode>& ring) {
  const Registry& registry = round.next();
  const std::vector<raft::NodeId>& voters = registry.control.replicas;
  if (!std::ranges::all_of(voters, [&](raft::NodeId voter) { return round.IsConnected(voter); }))
    return;
  const auto crowded = std::find_if(voters.rbegin(), voters.rend(), [&](raft::NodeId voter) {
    return VotersInZoneOf(registry, voter, raft::kNobody) > voters.size() / 2;
  });
  if (crowded == voters.rend()) return;
  const raft::NodeId out = *crowded;
  const raft::NodeId in = NextVoter(round, ring, out);
  if (in == raft::kNobody ||
      VotersInZoneOf(registry, in, out) >= VotersInZoneOf(registry, out, out))
    return;
  round.Move(kControlGroup, out, in);
}

void MoveControl(Round& round) {
  const std::vector<discovery::RingNode> ring = RingOf(round.next());
  // Dead nodes must not shrink the group to one voter, whose disk would then be irreplaceable.
  const auto dead = std::ranges::count(round.next().nodes, State::kDead, &RegistryNode::state);
  const size_t with_dead = std::min<size_t>(ring.size() + static_cast<size_t>(dead), 3);
  const uint32_t wanted = ControlVoters(std::max(ring.size(), with_dead));
  GroupPlacement& placement = round.next().control;
  raft::NodeId out = raft::kNobody;
  for (const raft::NodeId replica : placement.replicas) {
    if (round.IsLeaving(replica) && !round.IsDead(out)) out = replica;
  }
  if (!round.IsSettled(kControlGroup) && !round.IsStuckOn(kControlGroup, out)) return;
  if (out == raft::kNobody && placement.replicas.size() > wanted)
    out = LeastUseful(round, placement);
  const bool has_vacancy = placement.replicas.size() - (out != raft::kNobody ? 1 : 0) < wanted;
  if (!has_vacancy && out == raft::kNobody) return SpreadControl(round, ring);
  const raft::NodeId in = has_vacancy ? NextVoter(round, ring, out) : raft::kNobody;
  // A leaving voter stays until it has a replacement, because two voters tolerate no failure.
  if (in == raft::kNobody && placement.replicas.size() <= wanted) return;
  round.Move(kControlGroup, out, in);
}

// A node has left when every group runs without it.
void FinishLeaving(Round& round) {
  for (RegistryNode& node : round.next().nodes) {
    if (node.state != State::kLeaving) continue;
    bool needed = false;
    round.ForEachGroup([&](uint32_t partition, const GroupPlacement& placement) {
      const bool was = std::any_of(placement.past.begin(), placement.past.end(),
                                   [&](raft::NodeId id) { return NodeOf(id) == node.id(); });
      needed = needed || placement.ReplicaOn(node.id()) != raft::kNobody ||
               (was && !round.IsSettled(partition));
    });
    if (needed) continue;
    node.state = State::kRemoved;
    round.Log("node " + node.name + " has left");
    round.Forget(node.id());
  }
}

}  // namespace

Decision Decide(const Registry& registry, const ControlFacts& facts, TargetCache& cache) {
  Round round(registry, facts);
  if (LacksFeatures(registry.protocol_version)) {
    // Any edit adopts all features of 0.4.0, and would shut out an older member that still runs.
    if (const RegistryNode* node = FindUnreachedMember(round))
      return {std::nullopt, {"it waits for node " + node->name + " to connect or to stay away"}};
  }
  CompleteSlotMoves(round);
  RaiseProtocolVersion(round);
  ChangeSizing(round);
  RepairAndAdmit(round);
  UpdateAddressesAndZones(round);
  StartLeaving(round);
  StartDraining(round);
  FoundGroups(round, cache);
  WeighPlacement(round, cache);
  Move(round, cache.Of(round.next()));
  StartSlotMoves(round);
  StartRegrouping(round);
  MoveControl(round);
  FinishLeaving(round);
  return round.Finish(registry.revision + 1);
}

}  // namespace server
