#include "server/cluster/healing/repair_rules.h"

#include <algorithm>

#include "server/cluster/healing/absent_members.h"
#include "server/cluster/healing/cache_rules.h"
#include "server/cluster/healing/quorum_recovery.h"
#include "server/cluster/healing/rebuild_rules.h"
#include "server/cluster/placement/control_ring.h"
#include "server/cluster/placement/resize_rules.h"

namespace server {
namespace {

using State = RegistryNode::State;

// Gives each lost replica a new generation, after which its node wipes it. A group without a
// leader is skipped, because its lost replicas may hold the only remaining data.
void Repair(Round& round) {
  for (const NodeFacts& node : round.facts().nodes) {
    const RegistryNode* listed = round.next().Find(std::string_view(node.name));
    if (listed == nullptr || listed->state == State::kRemoved || !node.connected) continue;
    for (const LostReplica& lost : node.lost) {
      const GroupPlacement* placement = round.next().PlacementOf(lost.partition);
      const raft::NodeId replica = ReplicaIdOf(listed->id(), lost.generation);
      if (placement == nullptr || placement->ReplicaOn(listed->id()) != replica) continue;
      if (!round.HasLeader(lost.partition)) continue;
      const std::optional<raft::NodeId> fresh = placement->NextReplicaOn(listed->id());
      if (!fresh) continue;
      round.Change(lost.partition, replica, *fresh);
      round.Log("partition " + std::to_string(lost.partition) + " gets a new replica on " +
                node.name + ": the old one is lost");
    }
  }
}

void RecordLoss(Round& round, uint32_t id, bool is_empty) {
  const HealingPolicy& policy = round.facts().healing;
  const bool is_tolerated = policy.may_lose_keys || (policy.may_lose_writes && !is_empty);
  DataLoss& loss = round.next().healing.losses[id];
  uint64_t& revision = is_tolerated ? loss.tolerated : is_empty ? loss.emptied : loss.recovered;
  revision = round.registry().revision + 1;
}

// After a majority of replicas is lost, data may be missing. The most complete replica restarts
// the group as its only member. The others then join as for any under-replicated partition, and
// only then discard their data. If all disks are gone, the group restarts empty.
void RecoverFromQuorumLoss(Round& round, uint32_t id) {
  if (round.HasLeader(id) || round.IsTouched(id)) return;
  GroupPlacement& placement = *round.next().PlacementOf(id);
  const std::optional<RecoverySource> source = FindRecoverySource(round.next(), round.facts(), id);
  if (!source) return;
  const std::optional<raft::NodeId> fresh = placement.NextReplicaOn(source->node);
  if (!fresh) return;
  round.Change(id, raft::kNobody, *fresh);
  for (const raft::NodeId replica : std::vector(placement.replicas)) {
    if (replica != *fresh) round.Change(id, replica, raft::kNobody);
  }
  placement.recreated = *fresh;
  // The partition may have continued with misses before. Its leaders then count only from that
  // restart's term on, which an heir takes.
  if (round.next().healing.restarts.contains(id)) round.next().healing.restarts[id].heir = *fresh;
  if (id != kControlGroup && !source->is_complete)
    RecordLoss(round, id, /*is_empty=*/source->last.index == 0);
  round.Log((id == kControlGroup ? "the control group" : "partition " + std::to_string(id)) +
            (source->is_complete ? " was stopped in order" : " lost a majority of its replicas") +
            ": it goes on from " + std::to_string(source->last.term) + "/" +
            std::to_string(source->last.index) + " on " + round.next().Find(source->node)->name);
}

RegistryNode* FindByStableName(Round& round, const NodeFacts& newcomer) {
  if (newcomer.stable_name.empty()) return nullptr;
  for (RegistryNode& node : round.next().nodes) {
    if (node.state != State::kRemoved && node.stable_name == newcomer.stable_name) return &node;
  }
  return nullptr;
}

void AdmitNodes(Round& round, bool replacements_only) {
  for (const NodeFacts& node : round.facts().nodes) {
    if (!node.connected || !node.cluster.empty() || round.next().Find(std::string_view(node.name)))
      continue;
    if (node.protocol_version < round.next().protocol_version) {
      round.Log("node " + node.name + " is refused: its version is older than the cluster's");
      continue;
    }
    const std::optional<raft::NodeId> id = NodeIdOf(node.name);
    if (!id || round.next().Find(*id)) continue;
    if (round.next().nodes.size() >= kRegistryNodesMax) {
      round.Log("node " + node.name + " is refused: the cluster has had " +
                std::to_string(kRegistryNodesMax) + " nodes");
      continue;
    }
    RegistryNode fresh{node.name, node.stable_name, node.zone, State::kActive, *id};
    if (RegistryNode* old = FindByStableName(round, node)) {
      const NodeFacts* facts = round.FactsOf(*old);
      if (facts != nullptr && (facts->connected || facts->gone_ms < kGoneAfterMs)) {
        if (facts->connected) {
          round.Log("node " + node.name + " is refused: " + old->name + " is there as " +
                    node.stable_name);
        }
        continue;
      }
      round.Log("node " + node.name + " replaces " + old->name + " as " + node.stable_name);
      fresh.seat = old->seat;
      old->state = State::kRemoved;
      const raft::NodeId gone = old->id();
      round.ForEachGroup([&](uint32_t partition, GroupPlacement& placement) {
        const raft::NodeId replica = placement.ReplicaOn(gone);
        // Without a leader, the other replicas may be lost too. FindRecoverySource knows that a
        // removed node holds no data, but could not assume that of a new replica.
        if (replica == raft::kNobody || !round.HasLeader(partition)) return;
        round.Change(partition, replica, *placement.NextReplicaOn(*id));
      });
      round.Forget(gone);
    } else {
      if (replacements_only) continue;
      round.Log("node " + node.name + " joins");
    }
    round.next().nodes.push_back(std::move(fresh));
  }
}

// Removes members at once, as if they had been replaced. Groups with a leader then move the
// replicas, and the others recover from quorum loss.
void GiveUpNodes(Round& round) {
  for (const std::string& name : round.facts().give_up) {
    if (!round.next().IsMember(name) || WhyNotGone(round.registry(), round.facts(), name)) continue;
    RegistryNode& node = *round.next().Find(*NodeIdOf(name));
    if (RingOf(round.next(), node.id()).empty()) continue;
    node.state = State::kRemoved;
    round.Forget(node.id());
    round.Log("node " + name + " is given up" + round.UnderReplicationWarning());
  }
}

Decision RunWithoutLeader(Round& round) {
  AdmitNodes(round, /*replacements_only=*/true);
  GiveUpNodes(round);
  // Any absent member may have a newer registry, or be another deputy.
  const bool all_here = std::ranges::all_of(round.next().nodes, [&](const RegistryNode& node) {
    return node.state == State::kRemoved || round.IsConnected(node.id());
  });
  if (!all_here || !FindRecoverySource(round.next(), round.facts(), kControlGroup)) return {};
  if (round.next() == round.registry()) RecoverFromQuorumLoss(round, kControlGroup);
  // A deputy that is removed here may have saved an edit that nobody has seen. Skipping an epoch
  // for each removal supersedes that edit too.
  const size_t removals =
      round.next().RemovedNodes().size() - round.registry().RemovedNodes().size();
  return round.Finish((EpochOf(round.registry().revision) + 1 + removals) * kRevisionsPerEpoch);
}

}  // namespace

void RepairAndAdmit(Round& round) {
  Repair(round);
  FenceNodes(round);
  const bool heals_with_misses = HealsWithMisses(round);
  for (uint32_t id = 0; id < round.next().placements.size(); ++id) {
    if (round.HasLeader(id) || NeverHadSlots(round.next(), id)) continue;
    if (!heals_with_misses || ContinuesFromFiles(round, id)) RecoverFromQuorumLoss(round, id);
  }
  if (heals_with_misses) RestartPartitions(round);
  AdmitNodes(round, /*replacements_only=*/false);
  GiveUpNodes(round);
  MarkDeadNodes(round);
}

Decision DecideWithoutLeader(const Registry& registry, const ControlFacts& facts,
                             raft::NodeId self) {
  if (facts.settled.contains(kControlGroup) || DeputyOf(registry, facts) != self) return {};
  Round round(registry, facts);
  return RunWithoutLeader(round);
}

}  // namespace server
