#include "server/cluster/healing/cache_rules.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "raft/core/quorum.h"
#include "server/cluster/healing/quorum_recovery.h"

namespace server {
namespace {

// With fewer voters, the death of one would end all leases.
constexpr size_t kLeaseVotersMin = 3;
// An heir leads in a term far above those of the old group, so that late reports of the old leader
// are ignored.
constexpr raft::Term kTermsPerRestart = 1 << 20;

uint64_t NextRevision(const Round& round) { return round.registry().revision + 1; }

const NodeFacts* ConnectedFacts(const Round& round, raft::NodeId id) {
  const RegistryNode* node = round.next().Find(id);
  const NodeFacts* facts = node == nullptr ? nullptr : round.FactsOf(*node);
  return facts != nullptr && facts->connected ? facts : nullptr;
}

bool HasLapsedAt(const NodeFacts& voter, raft::NodeId node) {
  return voter.healing.lapsed && std::ranges::binary_search(*voter.healing.lapsed, node);
}

// Whether a majority of the control group's voters is connected and satisfies `agrees`.
template <typename Agrees>
bool MostVoters(const Round& round, const Agrees& agrees) {
  const std::vector<raft::NodeId>& voters = round.registry().control.replicas;
  const auto count = std::ranges::count_if(voters, [&](raft::NodeId voter) {
    const NodeFacts* facts = ConnectedFacts(round, voter);
    return facts != nullptr && agrees(*facts);
  });
  return count * 2 > std::ssize(voters);
}

// A node that is cut off before it has learned of the leases would serve on without one.
bool AllKnowOfLeases(const Round& round) {
  const Registry& registry = round.next();
  return std::ranges::all_of(registry.nodes, [&](const RegistryNode& node) {
    if (node.state == RegistryNode::State::kRemoved) return true;
    const NodeFacts* facts = round.FactsOf(node);
    if (facts != nullptr && facts->registry >= registry.healing.leases_since) return true;
    const auto holds = [id = node.id()](const GroupPlacement& placement) {
      return placement.ReplicaOn(id) != raft::kNobody;
    };
    return node.state == RegistryNode::State::kDead &&
           std::ranges::none_of(registry.placements, holds);
  });
}

// No node serves without the control group's majority once there are leases. So they are worth it
// only if that majority can outlast a partition's.
bool WantsLeases(const Round& round) {
  const Registry& registry = round.registry();
  const size_t voters = registry.control.replicas.size();
  if (!HealsWithMisses(round)) return false;
  if (round.next().replication_factor <= kFewReplicasMax) return voters >= kLeaseVotersMin;
  const size_t members = registry.nodes.size() - registry.RemovedNodes().size();
  return voters >= kLeaseVotersMin + 2 && members > registry.replication_factor &&
         !round.facts().healing.control_stops;
}

void SwitchLeases(Round& round) {
  HealingRecord& record = round.next().healing;
  const bool wanted = WantsLeases(round);
  if (wanted == (record.leases_since != 0)) {
    if (wanted && !record.leases_known) record.leases_known = AllKnowOfLeases(round);
    return;
  }
  record.leases_since = wanted ? NextRevision(round) : 0;
  record.leases_known = false;
  record.fenced.clear();
  round.Log(wanted ? "nodes need a lease to serve" : "nodes need no lease any more");
}

// Drops what all nodes have acted on.
void ForgetRestarts(Round& round) {
  std::map<uint32_t, GroupRestart>& restarts = round.next().healing.restarts;
  for (auto each = restarts.begin(); each != restarts.end();) {
    const uint32_t partition = each->first;
    GroupRestart& restart = each->second;
    const bool retired = partition >= round.next().placements.size();
    if (!retired && round.HasLeader(partition)) {
      std::erase_if(restart.discarded, [&](raft::NodeId replica) {
        const NodeFacts* facts = ConnectedFacts(round, replica);
        return facts != nullptr ? facts->registry >= restart.revision
                                : round.next().IsRemoved(replica);
      });
    }
    const bool done = retired || (restart.discarded.empty() && round.HasLeader(partition));
    each = done ? restarts.erase(each) : std::next(each);
  }
}

// Whether a fenced node has certainly stopped serving. Only a report from a voter that knows of the
// fence counts, because any other may have granted a lease since.
bool HasStopped(const Round& round, raft::NodeId node, uint64_t fenced_since) {
  const auto confirms = [&](const NodeFacts& voter) {
    return voter.registry >= fenced_since && HasLapsedAt(voter, node);
  };
  // The node may count on former voters.
  const auto objects = [&](const NodeFacts& other) {
    return other.connected && other.healing.lapsed && !confirms(other) &&
           !round.next().healing.fenced.contains(*NodeIdOf(other.name));
  };
  return MostVoters(round, confirms) && std::ranges::none_of(round.facts().nodes, objects);
}

template <typename Report>
const Report* ReportOn(const std::vector<Report>& reports, uint32_t partition,
                       raft::NodeId replica) {
  const auto found = std::ranges::find_if(reports, [&](const Report& report) {
    return report.partition == partition && report.generation == GenerationOf(replica);
  });
  return found == reports.end() ? nullptr : &*found;
}

// Whether no entry can be committed, and no other configuration take effect, without the replica.
bool IsInEveryQuorum(raft::NodeId replica, const raft::Configuration& members) {
  const auto needs_it = [replica](const std::vector<raft::NodeId>& voters) {
    return voters.size() <= 2 && std::ranges::count(voters, replica) != 0;
  };
  return needs_it(members.voters) && (!members.joint() || needs_it(members.outgoing));
}

class CacheRestarts {
 public:
  explicit CacheRestarts(Round& round) : round_(round), removed_(round.next().RemovedNodes()) {
    for (const auto& [node, since] : record().fenced) {
      if (HasStopped(round, node, since)) stopped_.insert(node);
    }
  }

  void Decide(uint32_t partition) {
    const std::optional<Remains> remains = RemainsOf(partition);
    if (!remains) return;
    const GroupRestart* pending = record().RestartOf(partition);
    raft::NodeId heir = raft::kNobody;
    for (const auto& [replica, state] : remains->survivors) {
      if (pending != nullptr && pending->heir == replica && state->last.term < pending->term)
        return;
      const bool further = heir == raft::kNobody || state->last > remains->survivors.at(heir)->last;
      if (further && IsInEveryQuorum(replica, state->members)) heir = replica;
    }
    // A replica that is in every quorum has every committed entry. It needs no fence, because
    // Core::LeadAlone waits until the old leader's read lease has ended. So this case also applies
    // if only the link between two replicas is cut.
    if (heir != raft::kNobody) return Restart(partition, heir, "from its replica on ");
    if (remains->gone.empty() || MayElect(partition, *remains)) return;
    for (const auto& [replica, state] : remains->survivors) {
      if (IsComplete(partition, replica, *state))
        return Restart(partition, replica, "from its replica on ");
    }
    if (remains->may_return) return;
    GroupPlacement& placement = round_.next().placements[partition];
    const raft::NodeId home = HomeFor(placement);
    const std::optional<raft::NodeId> fresh = placement.NextReplicaOn(home);
    if (home == raft::kNobody || !fresh) return;
    Restart(partition, *fresh, "without its keys on ");
    placement.recreated = *fresh;
    record().losses[partition].tolerated = NextRevision(round_);
    CancelMoveFrom(partition);
  }

 private:
  struct Remains {
    std::map<raft::NodeId, const Stranded*> survivors;
    std::set<raft::NodeId> gone;
    bool may_return = false;  // An operator has stopped a node that has the data.
  };

  HealingRecord& record() const { return round_.next().healing; }

  // Returns nullopt while the fate of a replica is unknown.
  std::optional<Remains> RemainsOf(uint32_t partition) const {
    const GroupPlacement& placement = round_.next().placements[partition];
    const GroupRestart* earlier = record().RestartOf(partition);
    std::vector<raft::NodeId> all = placement.replicas;
    for (const raft::NodeId replica : placement.past) {
      const bool discarded = earlier != nullptr && earlier->Discards(replica);
      if (!discarded && placement.ReplicaOn(replica) == raft::kNobody) all.push_back(replica);
    }
    Remains remains;
    for (const raft::NodeId replica : all) {
      const raft::NodeId node = NodeOf(replica);
      if (removed_.contains(node) || stopped_.contains(node)) {
        remains.gone.insert(replica);
        const HealingPolicy& policy = round_.facts().healing;
        const bool planned = policy.maintenance || policy.restarting.contains(node);
        remains.may_return = remains.may_return || (planned && !removed_.contains(node) &&
                                                    placement.ReplicaOn(node) == replica);
        continue;
      }
      // A node ignores the fenced ones only once it has their revision.
      const NodeFacts* facts = ConnectedFacts(round_, node);
      if (facts == nullptr || record().fenced.contains(node) ||
          facts->registry < record().lease_floor) {
        return std::nullopt;
      }
      const StrandedReplica* intact = ReportOn(facts->stranded, partition, replica);
      if (ReportOn(facts->lost, partition, replica) != nullptr) {
        remains.gone.insert(replica);  // Its files may lack acknowledged writes.
      } else if (intact != nullptr && intact->what.last != kUnknownPosition) {
        remains.survivors[replica] = &intact->what;
      } else if (intact != nullptr || placement.ReplicaOn(node) == replica) {
        return std::nullopt;
      }
    }
    // The group may have lost its majority after its lost voters were given successors.
    for (const auto& [replica, state] : remains.survivors) {
      for (const auto* voters : {&state->members.voters, &state->members.outgoing}) {
        for (const raft::NodeId voter : *voters) {
          if (HasSuccessor(partition, voter)) remains.gone.insert(voter);
        }
      }
    }
    return remains;
  }

  // Whether the replica would win an election with the votes of lost ones, whose logs have ended.
  // It then has every committed entry, and no quorum can form without it. Raft paper §5.4.1.
  bool IsComplete(uint32_t partition, raft::NodeId replica, const Stranded& state) const {
    const auto would_vote = [&](raft::NodeId voter) {
      if (voter == replica) return true;
      const NodeFacts* facts = ConnectedFacts(round_, voter);
      const auto end = facts == nullptr ? std::nullopt : facts->healing.LogEndOf(partition, voter);
      return end && *end <= state.last;
    };
    return state.members.IsVoter(replica) && raft::IsQuorum(state.members, would_vote);
  }

  // A node has one replica of a partition at a time. The successor may have left the placement.
  bool HasSuccessor(uint32_t partition, raft::NodeId voter) const {
    if (round_.next().placements[partition].ReplicaOn(voter) > voter) return true;
    const NodeFacts* facts = ConnectedFacts(round_, voter);
    const auto is_newer = [&](const auto& report) {
      return report.partition == partition && report.generation > GenerationOf(voter);
    };
    return facts != nullptr && (std::ranges::any_of(facts->lost, is_newer) ||
                                std::ranges::any_of(facts->stranded, is_newer));
  }

  bool MayElect(uint32_t partition, const Remains& remains) const {
    const GroupPlacement& placement = round_.next().placements[partition];
    return std::ranges::any_of(remains.survivors, [&](const auto& survivor) {
      const uint64_t revision = ConnectedFacts(round_, survivor.first)->registry;
      return raft::IsQuorum(survivor.second->members, [&](raft::NodeId voter) {
        if (removed_.contains(NodeOf(voter))) return revision < round_.registry().revision;
        return !remains.gone.contains(voter) && !stopped_.contains(NodeOf(voter)) &&
               placement.ReplicaOn(voter) <= voter;
      });
    });
  }

  // The old source may have decided the move unheard, with keys that the new one will overwrite.
  void CancelMoveFrom(uint32_t partition) {
    discovery::PartitionMap& map = round_.next().map;
    if (map.MoveOf(partition) == nullptr) return;
    discovery::PartitionMap::Contents contents = map.contents();
    std::erase_if(contents.moves, [&](const auto& move) { return move.from == partition; });
    map = *discovery::PartitionMap::From(std::move(contents));
  }

  // Prefers a node of the placement, and then the one with the fewest replicas.
  raft::NodeId HomeFor(const GroupPlacement& placement) {
    if (homes_.empty()) CountReplicas();
    const auto best = std::ranges::min_element(homes_, {}, [&](const auto& home) {
      return std::pair(placement.ReplicaOn(home.first) == raft::kNobody, home.second);
    });
    if (best == homes_.end()) return raft::kNobody;
    if (placement.ReplicaOn(best->first) == raft::kNobody) ++best->second;
    return best->first;
  }

  void CountReplicas() {
    for (const RegistryNode& node : round_.next().nodes) {
      const raft::NodeId id = node.id();
      const bool active = node.state == RegistryNode::State::kActive;
      if (active && round_.IsConnected(id) && !record().fenced.contains(id)) homes_[id] = 0;
    }
    for (const GroupPlacement& placement : round_.next().placements) {
      for (const raft::NodeId replica : placement.replicas) {
        if (const auto home = homes_.find(NodeOf(replica)); home != homes_.end()) ++home->second;
      }
    }
  }

  void Restart(uint32_t partition, raft::NodeId heir, const std::string& how) {
    GroupPlacement& placement = round_.next().placements[partition];
    for (const raft::NodeId replica : std::vector(placement.replicas)) {
      if (replica != heir) round_.Change(partition, replica, raft::kNobody);
    }
    std::erase(placement.past, heir);  // It may have been on its way out.
    if (placement.replicas.empty()) round_.Change(partition, raft::kNobody, heir);
    record().restarts[partition] = {.revision = NextRevision(round_),
                                    .term = ++record().restart_count * kTermsPerRestart,
                                    .heir = heir,
                                    .discarded = placement.past};
    round_.Log("partition " + std::to_string(partition) + " has no majority: it continues " + how +
               round_.next().Find(heir)->name);
  }

  Round& round_;
  const std::set<raft::NodeId> removed_;
  std::set<raft::NodeId> stopped_;
  std::map<raft::NodeId, size_t> homes_;  // The number of replicas on each.
};

}  // namespace

bool HealsWithMisses(const Round& round) { return round.facts().healing.with_misses; }

bool ContinuesFromFiles(const Round& round, uint32_t partition) {
  if (HasStoppedWarm(round.next(), round.facts(), partition) ||
      HasFailedRecovery(round.next(), round.facts(), partition))
    return true;
  if (round.next().replication_factor <= kFewReplicasMax) return false;
  const std::vector<raft::NodeId>& replicas = round.next().placements[partition].replicas;
  size_t saved = 0;
  size_t warm = 0;
  size_t intact = 0;
  for (const raft::NodeId replica : replicas) {
    const NodeFacts* facts = ConnectedFacts(round, replica);
    if (facts == nullptr) return false;
    if (const LostReplica* lost = ReportOn(facts->lost, partition, replica)) {
      if (facts->healing.LogEndOf(partition, replica) > lost->last) return false;
      // A start without a log has dropped outdated files, which a running node may still have.
      if (lost->last.index != 0 || !round.facts().healing.may_lose_writes) ++saved;
      if (lost->is_warm) ++warm;
    } else if (ReportOn(facts->stranded, partition, replica) != nullptr) {
      ++intact;
    }
  }
  return (saved > 0 && saved == replicas.size()) || (warm > 0 && warm + intact == replicas.size());
}

void FenceNodes(Round& round) {
  SwitchLeases(round);
  ForgetRestarts(round);
  HealingRecord& record = round.next().healing;
  if (!record.leases_known) return;
  for (const RegistryNode& node : round.next().nodes) {
    const raft::NodeId id = node.id();
    const auto misses_it = [id](const NodeFacts& voter) { return HasLapsedAt(voter, id); };
    const auto hears_it = [id](const NodeFacts& voter) {
      return voter.healing.lapsed && !HasLapsedAt(voter, id);
    };
    if (node.state == RegistryNode::State::kRemoved) {
      record.fenced.erase(id);
    } else if (!record.fenced.contains(id) && MostVoters(round, misses_it)) {
      record.fenced[id] = record.lease_floor = NextRevision(round);
      round.Log("node " + node.name + " is fenced: its lease has lapsed");
    } else if (record.fenced.contains(id) && round.IsConnected(id) &&
               round.FactsOf(node)->registry >= record.lease_floor && MostVoters(round, hears_it)) {
      record.fenced.erase(id);
      round.Log("node " + node.name + " may serve again");
    }
  }
}

void RestartPartitions(Round& round) {
  CacheRestarts restarts(round);
  HealingRecord& record = round.next().healing;
  const uint64_t count = record.restart_count;
  for (uint32_t id = 0; id < round.next().placements.size(); ++id) {
    if (!round.HasLeader(id) && !round.IsTouched(id) && !ContinuesFromFiles(round, id))
      restarts.Decide(id);
  }
  // No node gets another lease before it has closed the discarded replicas.
  if (record.restart_count != count) record.lease_floor = NextRevision(round);
}

}  // namespace server
