#include "server/cluster/healing/quorum_recovery.h"

#include <algorithm>

#include "raft/core/quorum.h"
#include "server/cluster/placement/control_ring.h"

namespace server {
namespace {

// Whether the replica that a recovery has chosen is still alone.
bool IsRecovering(const GroupPlacement& placement) {
  return placement.replicas.size() == 1 && placement.replicas.front() == placement.recreated;
}

class Group {
 public:
  // Without `counts_warm`, warm replicas are no candidates.
  Group(const Registry& registry, const ControlFacts& facts, uint32_t partition, bool counts_warm)
      : registry_(registry),
        facts_(facts),
        partition_(partition),
        placement_(*registry.PlacementOf(partition)),
        counts_warm_(counts_warm) {}

  // A node calls its replica warm only while the placement has all voters that the replica knows.
  // So the furthest replica could win an election, and has every committed entry. Raft paper
  // §5.4.1.
  bool IsWarm() const {
    return !placement_.replicas.empty() &&
           std::ranges::all_of(placement_.replicas, [this](raft::NodeId replica) {
             const LostReplica* lost = LostReport(replica);
             return lost != nullptr && lost->is_warm && !IsRemoved(replica) &&
                    FactsOf(replica)->registry >= placement_.since;
           });
  }

  bool HasFailed() const {
    const LostReplica* lost = LostReport(placement_.recreated);
    return lost != nullptr && lost->is_unloadable && IsRecovering(placement_) &&
           !IsRemoved(placement_.recreated);
  }

  // A store continues from the replica that Find allows. If there is none, it keeps the files for
  // its operator. In a cache, a replica that lacks a write could bring a deleted value back.
  std::optional<RecoverySource> FindAfterFailure() const {
    const raft::NodeId failed = placement_.recreated;
    std::optional<RecoverySource> next = Find();
    if (!next) return std::nullopt;
    const bool is_as_good = next->last == FactsOf(failed)->healing.LogEndOf(partition_, failed);
    const auto is_warm_source = [&](raft::NodeId replica) {
      const LostReplica* lost = LostReport(replica);
      return NodeOf(replica) == next->node && lost != nullptr && lost->is_warm;
    };
    next->is_complete = is_as_good && std::ranges::any_of(placement_.past, is_warm_source);
    if (next->last.index != 0 && (is_as_good || !IsCache())) return next;
    if (!IsCache()) return std::nullopt;
    return RecoverySource{.node = NodeOf(failed), .last = {}};
  }

  // The most up-to-date log (Raft paper §5.4.1) holds every entry that any of these replicas knows
  // to be acknowledged. It may belong to a lost replica or to an intact one.
  std::optional<RecoverySource> Find() const {
    Furthest furthest;
    raft::NodeId replacement = raft::kNobody;
    for (const raft::NodeId replica : placement_.replicas) {
      if (IsRemoved(replica)) {
        const raft::NodeId next = NodeOnSeat(registry_, registry_.Find(replica)->seat);
        if (FactsOf(next) != nullptr) replacement = next;
      } else if (!Compare(replica, furthest)) {
        return std::nullopt;
      }
    }
    // The disks of all current replicas may be gone or empty. Past replicas may still hold data.
    // A cache does not wait for those that it cannot reach.
    const auto may_have_data = [this](raft::NodeId replica) {
      if (Furthest own; Compare(replica, own)) return own.source.last.index != 0;
      return !facts_.healing.may_lose_keys && !IsRemoved(replica) &&
             (FactsOf(replica) == nullptr || HasReport(replica));
    };
    const bool uses_past =
        furthest.source.node == raft::kNobody || HasChosenLostEntries() ||
        (furthest.source.last.index == 0 && std::ranges::any_of(placement_.past, may_have_data));
    if ((uses_past || furthest.any_intact) && !AllPastNodesReported()) return std::nullopt;
    const bool is_warm = IsWarm();
    for (const raft::NodeId replica : placement_.past) {
      const bool competes = uses_past ? HasReport(replica) : !is_warm && IsOutgoing(replica);
      if (competes && !Compare(replica, furthest)) return std::nullopt;
    }
    if (!is_warm && (MayMissOutgoing() || AnyMayWinElection())) return std::nullopt;
    // The fault may pass, and a shorter log would bring deleted values back.
    if (furthest.source.last < furthest.unloadable && !IsCache()) return std::nullopt;
    RecoverySource source = furthest.source;
    source.is_complete = is_warm;
    // A node that is chosen below would continue from its warm replica. So wait until no node calls
    // its replica warm; see MayStayWarm.
    if (source.node == raft::kNobody && HasWarmReport()) return std::nullopt;
    if (source.node == raft::kNobody) source.node = replacement;
    if (source.node == raft::kNobody) source.node = AnyHome();
    if (source.node == raft::kNobody) return std::nullopt;
    return source;
  }

 private:
  struct Furthest {
    RecoverySource source;
    bool any_intact = false;
    raft::Position unloadable;  // Of the replicas that are no candidates until their nodes restart.
  };

  bool IsCache() const {
    return partition_ != kControlGroup &&
           (facts_.healing.may_lose_keys || facts_.healing.with_misses);
  }
  // Whether the chosen replica has lost the entries that it had only in memory.
  bool HasChosenLostEntries() const {
    const raft::NodeId chosen = placement_.recreated;
    const LostReplica* lost = LostReport(chosen);
    return lost != nullptr && IsRecovering(placement_) &&
           FactsOf(chosen)->healing.LogEndOf(partition_, chosen) > lost->last;
  }
  // Returns false if the replica has not reported its last position yet.
  bool Compare(raft::NodeId replica, Furthest& furthest) const {
    const LostReplica* lost = LostReport(replica);
    const StrandedReplica* intact = lost == nullptr ? IntactReport(replica) : nullptr;
    if (lost == nullptr && intact == nullptr) return false;
    if (lost != nullptr && lost->is_unloadable) {
      furthest.unloadable = std::max(furthest.unloadable, lost->last);
      return true;
    }
    const raft::Position last = lost != nullptr ? lost->last : intact->what.last;
    if (last == kUnknownPosition) return false;
    if (lost != nullptr && lost->is_warm && !counts_warm_) return true;
    RecoverySource& source = furthest.source;
    furthest.any_intact = furthest.any_intact || intact != nullptr;
    // On a tie, prefer an intact replica, which need not be reloaded from disk.
    const bool further = last > source.last || (last == source.last && intact != nullptr);
    if (source.node == raft::kNobody || further) source = {NodeOf(replica), last};
    return true;
  }
  bool HasReport(raft::NodeId replica) const {
    return LostReport(replica) != nullptr || IntactReport(replica) != nullptr;
  }

  bool HasWarmReport() const {
    return std::ranges::any_of(facts_.nodes, [this](const NodeFacts& node) {
      return node.connected && std::ranges::any_of(node.lost, [this](const LostReplica& lost) {
               return lost.partition == partition_ && lost.is_warm;
             });
    });
  }

  bool IsRemoved(raft::NodeId replica) const { return registry_.IsRemoved(replica); }
  // Spreads the groups that restart empty over the nodes. Rebalancing moves them later.
  raft::NodeId AnyHome() const {
    std::vector<raft::NodeId> homes;
    for (const RegistryNode& node : registry_.nodes) {
      const bool active = node.state == RegistryNode::State::kActive;
      if (active && FactsOf(node.id()) != nullptr) homes.push_back(node.id());
    }
    return homes.empty() ? raft::kNobody : homes[partition_ % homes.size()];
  }
  // Returns the facts of the replica's node, or null if it is not connected.
  const NodeFacts* FactsOf(raft::NodeId replica) const {
    const RegistryNode* node = registry_.Find(replica);
    if (node == nullptr) return nullptr;
    const auto found =
        std::find_if(facts_.nodes.begin(), facts_.nodes.end(),
                     [&](const NodeFacts& facts) { return facts.name == node->name; });
    return found != facts_.nodes.end() && found->connected ? &*found : nullptr;
  }
  template <typename Report>
  const Report* Find(const std::vector<Report>& reports, raft::NodeId replica) const {
    const auto found = std::find_if(reports.begin(), reports.end(), [&](const Report& report) {
      return report.partition == partition_ && report.generation == GenerationOf(replica);
    });
    return found == reports.end() ? nullptr : &*found;
  }
  const LostReplica* LostReport(raft::NodeId replica) const {
    const NodeFacts* facts = FactsOf(replica);
    return facts == nullptr ? nullptr : Find(facts->lost, replica);
  }
  const StrandedReplica* IntactReport(raft::NodeId replica) const {
    const NodeFacts* facts = FactsOf(replica);
    return facts == nullptr ? nullptr : Find(facts->stranded, replica);
  }

  // A past replica may still exist, and may be a member that the other replicas do not know of.
  bool AllPastNodesReported() const {
    return std::all_of(
        placement_.past.begin(), placement_.past.end(),
        [this](raft::NodeId replica) { return IsRemoved(replica) || FactsOf(replica) != nullptr; });
  }

  // Whether a past replica is intact and belongs to the group's present history. One that an
  // earlier recovery has passed over knows no current replica, and its position cannot be compared.
  bool IsOutgoing(raft::NodeId replica) const {
    const StrandedReplica* intact = IntactReport(replica);
    if (intact == nullptr) return false;
    const auto is_known = [&](raft::NodeId current) {
      return intact->what.members.IsVoter(current);
    };
    return !MayHaveRecovered() || std::ranges::any_of(placement_.replicas, is_known);
  }
  bool MayHaveRecovered() const {
    return placement_.recreated != raft::kNobody || registry_.healing.losses.contains(partition_) ||
           (partition_ == kControlGroup && EpochOf(registry_.revision) != 0);
  }
  // A node announces an outgoing replica at once only if it has the placement. One that cannot save
  // the registry does so when the replica is stranded. That time counts from the leader's loss. In
  // a store it also counts from the node's return, because the node may have been suspended. A
  // cache does not wait again, because a node that keeps stalling would block it for ever.
  bool MayMissOutgoing() const {
    return std::ranges::any_of(placement_.past, [this](raft::NodeId replica) {
      const NodeFacts* facts = IsRemoved(replica) ? nullptr : FactsOf(replica);
      if (facts == nullptr || facts->registry >= placement_.since || HasReport(replica))
        return false;
      return !facts_.leaderless.contains(partition_) ||
             (facts->has_just_returned && !facts_.healing.may_lose_keys);
    });
  }

  // A replica with an unknown position may be loading, or may still follow a leader.
  bool AnyMayWinElection() const {
    return std::ranges::any_of(facts_.nodes, [this](const NodeFacts& node) {
      return node.connected && std::ranges::any_of(node.stranded, [&](const StrandedReplica& one) {
               return one.partition == partition_ &&
                      (one.what.last == kUnknownPosition || MayReachQuorum(node, one));
             });
    });
  }
  // A node ignores a removed voter only once it has the registry that says so. A voter with a more
  // complete log refuses its vote.
  bool MayReachQuorum(const NodeFacts& node, const StrandedReplica& intact) const {
    return raft::IsQuorum(intact.what.members, [&](raft::NodeId voter) {
      if (IsRemoved(voter)) return node.registry < registry_.revision;
      const StrandedReplica* other = IntactReport(voter);
      return !IsGone(voter) && (other == nullptr || other->what.last <= intact.what.last);
    });
  }
  // Whether the voter can never vote again: its node reports it as lost, or has or knows of a newer
  // generation, which replaces it.
  bool IsGone(raft::NodeId voter) const {
    const NodeFacts* facts = FactsOf(voter);
    if (facts == nullptr) return false;
    const auto is_newer = [&](const auto& report) {
      return report.partition == partition_ && report.generation > GenerationOf(voter);
    };
    if (LostReport(voter) != nullptr || std::ranges::any_of(facts->lost, is_newer)) return true;
    const raft::NodeId now = placement_.ReplicaOn(NodeOf(voter));
    const bool has_successor = now == raft::kNobody ? std::ranges::any_of(facts->stranded, is_newer)
                                                    : GenerationOf(now) > GenerationOf(voter);
    return has_successor && facts->registry >= placement_.since;
  }

  const Registry& registry_;
  const ControlFacts& facts_;
  const uint32_t partition_;
  const GroupPlacement& placement_;
  const bool counts_warm_;
};

}  // namespace

bool HasStoppedWarm(const Registry& registry, const ControlFacts& facts, uint32_t partition) {
  return Group(registry, facts, partition, /*counts_warm=*/true).IsWarm();
}

// A voter outside the placement may have committed entries that all warm replicas lack. But the
// replica that a recovery has chosen may fail to load, and then the next one is needed.
bool MayStayWarm(const Registry& registry, const GroupPlacement& placement,
                 const std::vector<raft::NodeId>& voters) {
  const auto is_placed = [&](raft::NodeId voter) {
    return placement.ReplicaOn(NodeOf(voter)) == voter;
  };
  const auto is_removed = [&](raft::NodeId each) { return registry.IsRemoved(each); };
  const bool is_reserve = IsRecovering(placement) && std::ranges::none_of(voters, is_placed);
  return (is_reserve || std::ranges::all_of(voters, is_placed)) &&
         std::ranges::none_of(placement.replicas, is_removed);
}

bool HasFailedRecovery(const Registry& registry, const ControlFacts& facts, uint32_t partition) {
  return Group(registry, facts, partition, /*counts_warm=*/true).HasFailed();
}

std::optional<RecoverySource> FindRecoverySource(const Registry& registry,
                                                 const ControlFacts& facts, uint32_t partition) {
  // An empty start is better than an outdated warm replica. But a group that continues from some
  // data in any case must continue from the newest.
  const Group with_warm(registry, facts, partition, /*counts_warm=*/true);
  if (with_warm.IsWarm()) return with_warm.Find();
  if (with_warm.HasFailed()) return with_warm.FindAfterFailure();
  const auto source = Group(registry, facts, partition, /*counts_warm=*/false).Find();
  if (!source || source->last.index == 0) return source;
  const auto newest = with_warm.Find();  // It may have passed over a past replica.
  return newest && newest->last < source->last ? source : newest;
}

}  // namespace server
