#include "server/cluster/controller.h"

#include <algorithm>

#include "server/cluster/absent_members.h"
#include "server/cluster/control_ring.h"
#include "server/cluster/quorum_recovery.h"

namespace server {
namespace {

using State = RegistryNode::State;

// One round of decisions, each a small edit of `next_`.
class Round {
 public:
  Round(const Registry& registry, const ControlFacts& facts)
      : registry_(registry), facts_(facts), next_(registry) {
    for (const NodeFacts& node : facts.nodes) by_name_[node.name] = &node;
  }

  Decision Run(TargetCache& cache) {
    AdoptFeatures();
    Repair();
    for (uint32_t id = 0; id < next_.placements.size(); ++id) RecoverFromQuorumLoss(id);
    AdmitNodes(/*replacements_only=*/false);
    GiveUpNodes();
    UpdateAddressesAndZones();
    StartLeaving();
    StartDraining();
    Move(cache.Of(next_));
    MoveControl();
    FinishLeaving();
    return Finish(registry_.revision + 1);
  }

  Decision RunWithoutLeader() {
    AdmitNodes(/*replacements_only=*/true);
    GiveUpNodes();
    // Any absent member may have a newer registry, or be another deputy.
    const bool all_here = std::ranges::all_of(next_.nodes, [this](const RegistryNode& node) {
      return node.state == State::kRemoved || IsConnected(node.id());
    });
    if (!all_here || !FindRecoverySource(next_, facts_, kControlGroup)) return {};
    if (next_ == registry_) RecoverFromQuorumLoss(kControlGroup);
    // A deputy that is removed here may have saved an edit that nobody has seen. Skipping an epoch
    // for each removal supersedes that edit too.
    const size_t removals = next_.RemovedNodes().size() - registry_.RemovedNodes().size();
    return Finish((EpochOf(registry_.revision) + 1 + removals) * kRevisionsPerEpoch);
  }

 private:
  Decision Finish(uint64_t revision) {
    if (next_ == registry_) return {std::nullopt, std::move(why_)};
    next_.revision = revision;
    for (const uint32_t partition : touched_) next_.PlacementOf(partition)->since = next_.revision;
    return {std::move(next_), std::move(why_)};
  }

  const NodeFacts* FactsOf(const RegistryNode& node) const {
    const auto found = by_name_.find(node.name);
    return found == by_name_.end() ? nullptr : found->second;
  }
  bool IsConnected(raft::NodeId node) const {
    const RegistryNode* listed = next_.Find(node);
    const NodeFacts* facts = listed == nullptr ? nullptr : FactsOf(*listed);
    return facts != nullptr && facts->connected;
  }
  bool HasLeader(uint32_t partition) const { return facts_.settled.contains(partition); }
  bool IsSettled(uint32_t partition) const {
    if (touched_.contains(partition)) return false;
    const auto found = facts_.settled.find(partition);
    return found != facts_.settled.end() &&
           found->second >= registry_.PlacementOf(partition)->since;
  }

  void Change(uint32_t partition, raft::NodeId from, raft::NodeId to) {
    next_.PlacementOf(partition)->Replace(from, to);
    touched_.insert(partition);
  }
  void ForEachGroup(const std::function<void(uint32_t, GroupPlacement&)>& visit) {
    for (uint32_t id = 0; id < next_.placements.size(); ++id) visit(id, next_.placements[id]);
    visit(kControlGroup, next_.control);
  }

  // Gives each lost replica a new generation, after which its node wipes it. A group without a
  // leader is skipped, because its lost replicas may hold the only remaining data.
  void Repair() {
    for (const NodeFacts& node : facts_.nodes) {
      const RegistryNode* listed = next_.Find(std::string_view(node.name));
      if (listed == nullptr || listed->state == State::kRemoved || !node.connected) continue;
      for (const LostReplica& lost : node.lost) {
        const GroupPlacement* placement = next_.PlacementOf(lost.partition);
        const raft::NodeId replica = ReplicaIdOf(listed->id(), lost.generation);
        if (placement == nullptr || placement->ReplicaOn(listed->id()) != replica) continue;
        if (!HasLeader(lost.partition)) continue;
        const std::optional<raft::NodeId> fresh = placement->NextReplicaOn(listed->id());
        if (!fresh) continue;
        Change(lost.partition, replica, *fresh);
        why_.push_back("partition " + std::to_string(lost.partition) + " gets a new replica on " +
                       node.name + ": the old one is lost");
      }
    }
  }

  // After a majority of replicas is lost, data may be missing. The most complete replica restarts
  // the group as its only member. The others then join as for any under-replicated partition, and
  // only then discard their data. If all disks are gone, the group restarts empty.
  void RecoverFromQuorumLoss(uint32_t id) {
    if (HasLeader(id) || touched_.contains(id)) return;
    GroupPlacement& placement = *next_.PlacementOf(id);
    const std::optional<RecoverySource> source = FindRecoverySource(next_, facts_, id);
    if (!source) return;
    const std::optional<raft::NodeId> fresh = placement.NextReplicaOn(source->node);
    if (!fresh) return;
    Change(id, raft::kNobody, *fresh);
    for (const raft::NodeId replica : std::vector(placement.replicas)) {
      if (replica != *fresh) Change(id, replica, raft::kNobody);
    }
    placement.recreated = *fresh;
    why_.push_back((id == kControlGroup ? "the control group" : "partition " + std::to_string(id)) +
                   " lost a majority of its replicas: it goes on from " +
                   std::to_string(source->last.term) + "/" + std::to_string(source->last.index) +
                   " on " + next_.Find(source->node)->name);
  }

  // Adopts a feature once all members support it. A disconnected member blocks this, because it may
  // return with an older version.
  void AdoptFeatures() {
    const bool forwards = std::ranges::any_of(facts_.nodes, &NodeFacts::forwards);
    FeatureSet added = WantedFeatures(forwards, next_.placements.size()).Without(next_.features);
    added = added.Without(kFeaturesOnDemand.Without(facts_.wanted));
    for (const RegistryNode& node : next_.nodes) {
      if (node.state == State::kRemoved) continue;
      const NodeFacts* facts = FactsOf(node);
      added = added & (facts != nullptr && facts->connected ? facts->features : FeatureSet());
    }
    if (added.empty()) return;
    next_.features = next_.features | added;
    why_.push_back("all members have these features, which are now in use: " + added.Names());
  }

  void AdmitNodes(bool replacements_only) {
    for (const NodeFacts& node : facts_.nodes) {
      if (!node.connected || !node.cluster.empty() || next_.Find(std::string_view(node.name)))
        continue;
      if (!next_.features.Without(node.features).empty()) {
        why_.push_back("node " + node.name +
                       " is refused: its version is older than the cluster's");
        continue;
      }
      const std::optional<raft::NodeId> id = NodeIdOf(node.name);
      if (!id || next_.Find(*id) || next_.nodes.size() >= kRegistryNodesMax) continue;
      RegistryNode fresh{node.name, node.stable_name, node.zone, State::kActive, *id};
      if (RegistryNode* old = FindByStableName(node)) {
        const NodeFacts* facts = FactsOf(*old);
        if (facts != nullptr && (facts->connected || facts->gone_ms < kGoneAfterMs)) {
          if (facts->connected) {
            why_.push_back("node " + node.name + " is refused: " + old->name + " is there as " +
                           node.stable_name);
          }
          continue;
        }
        why_.push_back("node " + node.name + " replaces " + old->name + " as " + node.stable_name);
        fresh.seat = old->seat;
        old->state = State::kRemoved;
        const raft::NodeId gone = old->id();
        ForEachGroup([&](uint32_t partition, GroupPlacement& placement) {
          const raft::NodeId replica = placement.ReplicaOn(gone);
          // Without a leader, the other replicas may be lost too. FindRecoverySource knows that a
          // removed node holds no data, but could not assume that of a new replica.
          if (replica == raft::kNobody || !HasLeader(partition)) return;
          Change(partition, replica, *placement.NextReplicaOn(*id));
        });
        Forget(gone);
      } else {
        if (replacements_only) continue;
        why_.push_back("node " + node.name + " joins");
      }
      next_.nodes.push_back(std::move(fresh));
    }
  }

  RegistryNode* FindByStableName(const NodeFacts& newcomer) {
    if (newcomer.stable_name.empty()) return nullptr;
    for (RegistryNode& node : next_.nodes) {
      if (node.state != State::kRemoved && node.stable_name == newcomer.stable_name) return &node;
    }
    return nullptr;
  }

  // Removes members at once, as if they had been replaced. Groups with a leader then move the
  // replicas, and the others recover from quorum loss.
  void GiveUpNodes() {
    for (const std::string& name : facts_.give_up) {
      if (!next_.IsMember(name) || WhyNotGone(registry_, facts_, name)) continue;
      RegistryNode& node = *next_.Find(*NodeIdOf(name));
      if (RingOf(next_, node.id()).empty()) continue;
      node.state = State::kRemoved;
      Forget(node.id());
      why_.push_back("node " + name + " is given up" + UnderReplicationWarning());
    }
  }

  void UpdateAddressesAndZones() {
    for (RegistryNode& node : next_.nodes) {
      const NodeFacts* facts = node.state == State::kRemoved ? nullptr : FactsOf(node);
      if (facts == nullptr || !facts->connected) continue;
      if (!facts->stable_name.empty()) node.stable_name = facts->stable_name;
      node.zone = facts->zone;
    }
  }

  void StartLeaving() {
    for (const std::string& name : facts_.forget) {
      if (WhyNotForget(next_, facts_, name)) continue;
      const RegistryNode* node = next_.Find(std::string_view(name));
      next_.Find(node->id())->state = State::kLeaving;
      why_.push_back("node " + name + " is to leave" + UnderReplicationWarning());
    }
  }

  void StartDraining() {
    for (const std::string& name : facts_.drain) {
      const RegistryNode* node = next_.Find(std::string_view(name));
      if (node == nullptr || WhyNotDrain(next_, facts_, name)) continue;
      next_.Find(node->id())->state = State::kDraining;
      why_.push_back("node " + name + " is drained" + UnderReplicationWarning());
    }
    for (const std::string& name : facts_.undrain) {
      const RegistryNode* node = next_.Find(std::string_view(name));
      if (node == nullptr || node->state != State::kDraining) continue;
      next_.Find(node->id())->state = State::kActive;
      why_.push_back("node " + name + " is drained no more");
    }
  }

  // Returns a warning if fewer nodes remain than the replication factor.
  std::string UnderReplicationWarning() const {
    const size_t left = RingOf(next_).size();
    if (left >= next_.replication_factor) return "";
    return ": each partition will have " + std::to_string(left) + " replicas, not " +
           std::to_string(next_.replication_factor);
  }

  void Move(const discovery::Placement& target) {
    // A partition that may never have a leader again must not block other moves.
    size_t unsettled = 0;
    for (uint32_t id = 0; id < next_.placements.size(); ++id) {
      unsettled += IsSettled(id) || facts_.leaderless.contains(id) ? 0 : 1;
    }
    // Replicas on leaving nodes move first, because an operator is waiting.
    for (const bool leaving : {true, false}) {
      for (uint32_t id = 0; id < next_.placements.size(); ++id) {
        std::vector<raft::NodeId> nodes;
        for (const uint64_t seat : target.replicas[id]) nodes.push_back(NodeOnSeat(next_, seat));
        if (!nodes.empty()) MoveOne(id, nodes, leaving, unsettled);
      }
    }
  }

  void MoveOne(uint32_t id, const std::vector<raft::NodeId>& target, bool only_leaving,
               size_t& unsettled) {
    GroupPlacement& placement = next_.placements[id];
    raft::NodeId out = raft::kNobody;
    for (const raft::NodeId replica : placement.replicas) {
      if (Has(target, NodeOf(replica))) continue;
      const bool leaves = IsLeaving(replica);
      if (only_leaving && !leaves) continue;
      // Prefer to remove a replica whose node is both leaving and disconnected.
      if (out == raft::kNobody || (leaves && !IsConnected(replica))) out = replica;
    }
    raft::NodeId in = raft::kNobody;
    for (const raft::NodeId node : target) {
      if (in == raft::kNobody && placement.ReplicaOn(node) == raft::kNobody && IsConnected(node)) {
        in = node;
      }
    }
    if (only_leaving && out == raft::kNobody) return;
    if (out == raft::kNobody && in == raft::kNobody) return Order(placement, target);
    const bool too_few = placement.replicas.size() < target.size();
    const bool too_many = placement.replicas.size() > target.size();
    if (too_few && !IsDead(out)) out = raft::kNobody;  // Add before removing.
    if (in == raft::kNobody && !too_many) return;
    if (too_many) in = raft::kNobody;

    const bool stuck = IsStuckOn(id, out);  // Removing it does not count as another move.
    if (!stuck && (!IsSettled(id) || unsettled >= facts_.moves_max)) return;
    if (!stuck) ++unsettled;
    std::optional<raft::NodeId> fresh = raft::kNobody;
    if (in != raft::kNobody) fresh = placement.NextReplicaOn(in);
    if (!fresh) return;
    Change(id, out, *fresh);
    why_.push_back("partition " + std::to_string(id) + " moves");
  }

  // The order determines only the preferred leader.
  static void Order(GroupPlacement& placement, const std::vector<raft::NodeId>& target) {
    if (placement.replicas.size() != target.size()) return;
    std::vector<raft::NodeId> ordered;
    for (const raft::NodeId node : target) {
      const raft::NodeId replica = placement.ReplicaOn(node);
      if (replica == raft::kNobody) return;
      ordered.push_back(replica);
    }
    placement.replicas = std::move(ordered);
  }

  void MoveControl() {
    const std::vector<discovery::RingNode> ring = RingOf(next_);
    const uint32_t wanted = ControlVoters(ring.size());
    GroupPlacement& placement = next_.control;
    raft::NodeId out = raft::kNobody;
    for (const raft::NodeId replica : placement.replicas) {
      if (IsLeaving(replica) && !IsDead(out)) out = replica;
    }
    if (!IsSettled(kControlGroup) && !IsStuckOn(kControlGroup, out)) return;
    if (out == raft::kNobody && placement.replicas.size() > wanted) out = LeastUseful(placement);
    raft::NodeId in = raft::kNobody;
    const bool has_vacancy = placement.replicas.size() - (out != raft::kNobody ? 1 : 0) < wanted;
    // Take the first connected candidate in ring order.
    const auto order = discovery::Place(ring, 1, static_cast<uint32_t>(ring.size()));
    for (const uint64_t seat : order.replicas[0]) {
      const raft::NodeId node = NodeOnSeat(next_, seat);
      if (has_vacancy && in == raft::kNobody && placement.ReplicaOn(node) == raft::kNobody &&
          IsConnected(node)) {
        in = node;
      }
    }
    // A leaving voter stays until it has a replacement, because two voters tolerate no failure.
    if (in == raft::kNobody && placement.replicas.size() <= wanted) return;
    std::optional<raft::NodeId> fresh = raft::kNobody;
    if (in != raft::kNobody) fresh = placement.NextReplicaOn(in);
    if (fresh) Change(kControlGroup, out, *fresh);
  }

  raft::NodeId LeastUseful(const GroupPlacement& placement) const {
    for (const raft::NodeId replica : placement.replicas) {
      if (!IsConnected(replica)) return replica;
    }
    return placement.replicas.back();
  }

  // A node has left when every group runs without it.
  void FinishLeaving() {
    for (RegistryNode& node : next_.nodes) {
      if (node.state != State::kLeaving) continue;
      bool needed = false;
      ForEachGroup([&](uint32_t partition, const GroupPlacement& placement) {
        const bool was = std::any_of(placement.past.begin(), placement.past.end(),
                                     [&](raft::NodeId id) { return NodeOf(id) == node.id(); });
        needed = needed || placement.ReplicaOn(node.id()) != raft::kNobody ||
                 (was && !IsSettled(partition));
      });
      if (needed) continue;
      node.state = State::kRemoved;
      why_.push_back("node " + node.name + " has left");
      Forget(node.id());
    }
  }

  // A node id is never reused, so the past generations of a removed node are not needed.
  void Forget(raft::NodeId node) {
    ForEachGroup([&](uint32_t, GroupPlacement& placement) {
      std::erase_if(placement.past, [&](raft::NodeId id) { return NodeOf(id) == node; });
    });
  }

  bool IsLeaving(raft::NodeId replica) const {
    const RegistryNode* node = next_.Find(replica);
    return node == nullptr || node->state != State::kActive;
  }
  bool IsDead(raft::NodeId replica) const {
    return replica != raft::kNobody && IsLeaving(replica) && !IsConnected(replica);
  }
  // A replica whose node died before it became a voter keeps its group unsettled.
  bool IsStuckOn(uint32_t group, raft::NodeId replica) const {
    return HasLeader(group) && !IsSettled(group) && !touched_.contains(group) && IsDead(replica);
  }
  static bool Has(const std::vector<raft::NodeId>& ids, raft::NodeId id) {
    return std::find(ids.begin(), ids.end(), id) != ids.end();
  }

  const Registry& registry_;
  const ControlFacts& facts_;
  Registry next_;
  std::map<std::string, const NodeFacts*> by_name_;
  std::set<uint32_t> touched_;
  std::vector<std::string> why_;
};

}  // namespace

Decision Decide(const Registry& registry, const ControlFacts& facts, TargetCache& cache) {
  return Round(registry, facts).Run(cache);
}

Decision DecideWithoutLeader(const Registry& registry, const ControlFacts& facts,
                             raft::NodeId self) {
  if (facts.settled.contains(kControlGroup) || DeputyOf(registry, facts) != self) return {};
  return Round(registry, facts).RunWithoutLeader();
}

}  // namespace server
