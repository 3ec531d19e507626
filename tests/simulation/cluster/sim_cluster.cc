#include "tests/simulation/cluster/sim_cluster.h"

#include <algorithm>

#include "raft/core/quorum.h"
#include "server/partition/host/host_table.h"

namespace sim {
namespace {

constexpr raft::Index kEntriesBehindMax = 16;  // Of a replica that has caught up under load.

// True if the node would still serve reads though `newer` accepts writes. Clients rarely read the
// right key in that moment.
bool HasStaleLease(const NodeMachine& node, const WatchedReplica& newer) {
  const raft::Core& core = newer.host->core();
  if (!core.OwnTermCommitted() || !node.Leads(newer.host->id())) return false;
  const WatchedReplica& own = *node.replica(newer.host->id());
  return own.group == newer.group && own.host->core().term() < core.term() &&
         own.host->replica().HasReadLease(node.clock().monotonic_ms());
}

}  // namespace

SimCluster::SimCluster(Plan given) : Stage(std::move(given)) {
  network.set_quality(plan.network);
  for (Seat seat = 1; seat <= plan.nodes; ++seat)
    nodes_.push_back(std::make_unique<NodeMachine>(*this, seat, observers_));
  // Digests of much data take too long to repeat them.
  Every(250 * kMillisecond, [this] { Audit(/*node_bytes_max=*/4 << 20); });
  Every(LockWatch::kSampleEvery, [this] { locks_.Sample(); });
  if (plan.Has("cache")) Every(250 * kMillisecond, [this] { FindWholePartitions(); });
  if (!plan.checks_leaders) return;
  Every(Liveness::kCheckEvery, [this] {
    if (const std::string fault = liveness_.Check(now()); !fault.empty()) Violation(fault);
    Peak("raft: ms without a leader", static_cast<uint64_t>(liveness_.longest() / kMillisecond));
  });
}

void SimCluster::Start() {
  for (const auto& each : nodes_) each->Start();
}

NodeMachine& SimCluster::node(Seat seat) {
  static const std::vector<NodeObserver*> kNobody;
  if (seat <= plan.nodes) return *nodes_.at(seat - 1);
  const auto [entry, is_new] = bystanders_.try_emplace(seat, *this, seat, kNobody);
  if (is_new) entry->second.settings["cluster-enabled"] = "no";
  return entry->second;
}

// Little changes once the clients have stopped.
void SimCluster::Every(Time interval, const std::function<void()>& check) {
  After(calm() ? 20 * interval : interval, [this, interval, check] {
    check();
    Every(interval, check);
  });
}

void SimCluster::ReplaceDisk(NodeMachine& node) {
  with_replaced_disks_.insert(node.self());
  node.ReplaceDisk();
}

void SimCluster::SpareHistories() {
  for (const auto& each : nodes_) {
    for (const auto& [id, replica] : each->replicas()) restarted_.insert(replica.group);
  }
}

void SimCluster::Report(const NodeMachine& node, const std::string& fault) {
  if (!fault.empty()) Violation(fault, node.seat());
}

void SimCluster::OnRegistry(NodeMachine& node) {
  const server::Registry& registry = *node.registry();
  const bool is_first = informed_.insert(node.self()).second;
  for (uint32_t id = 0; id <= registry.placements.size(); ++id) {
    const uint32_t partition = id < registry.placements.size() ? id : server::kControlGroup;
    const server::GroupPlacement& group = *registry.PlacementOf(partition);
    const auto has_founder = [&](const auto& ids) { return std::ranges::count(ids, node.self()); };
    if (is_first && group.since > 1 && (has_founder(group.replicas) || has_founder(group.past)))
      absent_founders_[partition].insert(node.self());
    const auto loss = registry.healing.losses.find(partition);
    const bool has_loss = loss != registry.healing.losses.end() &&
                          std::max({loss->second.recovered, loss->second.emptied,
                                    loss->second.tolerated}) > group.founding.revision;
    const bool is_founder = group.founding.revision != 0 && !has_loss;
    if (group.recreated == raft::kNobody || is_founder) continue;
    if (restarted_.emplace(partition, group.founding.revision).second)
      Count("raft: groups restarted");
    if (!heirs_.emplace(partition, group.recreated).second) continue;
    if (plan.keeps_data && !plan.Has("cache") && HasSoundMajority(partition))
      Report(node,
             "partition " + std::to_string(partition) + " is given up, though a majority is sound");
  }
}

void SimCluster::FindWholePartitions() {
  const server::Registry* registry = NewestRegistry();
  for (uint32_t id = 0; registry != nullptr && id < registry->placements.size(); ++id) {
    if (WhatDiffersIn(id, *registry, /*under_load=*/true).empty())
      cache_watch_.OnWhole(id, registry->placements[id]);
  }
}

// A damaged or replaced disk costs the majority if a founder never got its replica, or if the group
// has dropped a dead newcomer and has two voters left.
bool SimCluster::HasSoundMajority(uint32_t partition) {
  const auto led = last_led_.find(partition);
  const std::set<raft::NodeId>& absent = absent_founders_[partition];
  if (plan.damaged.empty()) return true;
  if (led == last_led_.end()) return absent.empty();
  return raft::IsQuorum(led->second.configuration, [&](raft::NodeId voter) {
    const NodeMachine* own = NodeWith(voter);
    return !absent.contains(voter) && !with_replaced_disks_.contains(server::NodeOf(voter)) &&
           (own == nullptr || !own->disk_damaged);
  });
}

// A single server without a log begins a new history at each start.
bool SimCluster::HasOneHistory(const WatchedReplica& replica) const {
  if (plan.Has("single")) return plan.logged && plan.synced;
  return !restarted_.contains(replica.group);
}

void SimCluster::OnFlushed(NodeMachine& node, WatchedReplica& replica) {
  if (!plan.damaged.empty() && node.Leads(replica.host->id())) {
    const raft::Core& core = replica.host->core();
    Leadership& last = last_led_[replica.host->id()];
    if (std::pair(replica.group, core.term()) >= std::pair(last.group, last.term))
      last = {replica.group, core.term(), core.configuration()};
  }
  if (HasOneHistory(replica)) {
    Report(node, invariants_.AfterFlush(node, replica));
    for (const auto& other : nodes_) {
      if (HasStaleLease(*other, replica))
        Report(*other, "keeps its read lease under a newer leader: " + StateOf(replica.host->id()));
    }
  }
  if (restarted_.empty()) Report(node, slots_.AfterFlush(node, replica));
}

void SimCluster::OnSlotsMoved(NodeMachine& node, const server::PartitionHost& source,
                              discovery::SlotEpoch epoch) {
  if (restarted_.empty()) Report(node, slots_.OnDecided(source, epoch));
}

void SimCluster::Audit(uint64_t node_bytes_max) {
  for (const auto& each : nodes_) {
    if (!each->at_rest()) continue;
    uint64_t bytes = 0;
    for (const auto& [id, replica] : each->replicas())
      bytes += replica.host->keyspace().full_bytes();
    for (const auto& [id, replica] : each->replicas()) {
      if (HasOneHistory(replica) && bytes <= node_bytes_max)
        Report(*each, invariants_.CheckState(*each, replica));
      Report(*each, SlotWatch::CheckKeys(replica));
    }
  }
}

// Each new leader keeps the outcome of a transaction for the whole time again, and a group is
// retired only when it has forgotten them all.
bool SimCluster::Settle() {
  constexpr auto kKept = static_cast<Time>(server::kOutcomeKeptMs) * kMillisecond;
  Await(kServesWithin, "left behind", [this] { return locks_.AnyLock(); });
  Await(kSettlesWithin + 2 * kKept, "left behind", [this] { return locks_.AnyRecord(); });
  Await(kSettlesWithin, "the slots do not come to rest", [this] { return WhatMoves(); });
  Await(kSettlesWithin, "does not converge", [this] { return WhatDiffers(/*under_load=*/false); });
  Audit(/*node_bytes_max=*/UINT64_MAX);
  return violation().empty();
}

std::string SimCluster::WhatMoves() const {
  const server::Registry* registry = NewestRegistry();
  if (registry == nullptr) return "";
  std::string text = slots_.WhatMoves(registry->map);
  const uint32_t wanted = registry->sizing.partitions;
  if (wanted != 0 && wanted != registry->map.partitions())
    text += "\n  the number of partitions is not " + std::to_string(wanted);
  return text.empty() ? text : text + "\n" + server::Encode(*registry);
}

const server::Registry* SimCluster::NewestRegistry() const {
  const server::Registry* newest = nullptr;
  for (const auto& each : nodes_) {
    const std::optional<server::Registry>& own = each->registry();
    if (own && (newest == nullptr || own->revision > newest->revision)) newest = &*own;
  }
  return newest;
}

NodeMachine* SimCluster::LeaderOf(uint32_t partition) const {
  NodeMachine* leader = nullptr;
  raft::Term term = 0;
  for (const auto& each : nodes_) {
    if (!each->Leads(partition)) continue;
    const raft::Term own = each->replica(partition)->host->core().term();
    if (own > term) leader = each.get();
    term = std::max(term, own);
  }
  return leader;
}

uint32_t SimCluster::PartitionOf(const std::string& key) const {
  const server::Registry* registry = NewestRegistry();
  return registry == nullptr ? 0 : registry->map.OwnerOf(key);
}

void SimCluster::HandOverAll(Seat from) {
  for (const auto& [partition, replica] : node(from).replicas()) {
    for (const auto& to : nodes_) node(from).TransferLeadership(partition, to->self());
  }
}

std::string SimCluster::WhatDiffers(bool under_load) const {
  const server::Registry* registry = NewestRegistry();
  for (const auto& each : nodes_) {
    const std::string name = "node " + std::to_string(each->seat());
    if (registry != nullptr && registry->IsRemoved(each->self())) continue;
    if (each->stopping() ||
        !network.Accepts({each->ip(), static_cast<uint16_t>(kPortBase + each->seat())}))
      return name + " does not listen";
    if (!under_load && each->OwesReplies()) return name + " has a session that still waits";
    if (plan.Has("single")) return each->Leads(0) ? "" : name + " does not serve";
    if (!each->registry()) return name + " is of no cluster; " + StateOf(server::kControlGroup);
    if (each->registry()->cluster_id != registry->cluster_id)
      return name + " is of another cluster";
    if (each->registry()->revision != registry->revision) return name + " has an old registry";
  }
  for (uint32_t partition = 0; partition < registry->placements.size(); ++partition) {
    if (std::string text = WhatDiffersIn(partition, *registry, under_load); !text.empty())
      return text;
  }
  return WhatDiffersIn(server::kControlGroup, *registry, under_load);
}

const NodeMachine* SimCluster::NodeWith(raft::NodeId replica) const {
  const auto found = std::ranges::find(nodes_, server::NodeOf(replica), &NodeMachine::self);
  return found == nodes_.end() ? nullptr : found->get();
}

// Its seat and generation.
std::string SimCluster::NameOf(raft::NodeId replica) const {
  const NodeMachine* own = NodeWith(replica);
  return (own ? std::to_string(own->seat()) : "gone") + "." +
         std::to_string(server::GenerationOf(replica));
}

std::string SimCluster::WhatDiffersIn(uint32_t partition, const server::Registry& registry,
                                      bool under_load) const {
  const NodeMachine* leader = LeaderOf(partition);
  if (leader == nullptr) return "nobody leads " + StateOf(partition);
  const raft::Core& leading = leader->replica(partition)->host->core();
  std::vector<raft::NodeId> voters = leading.configuration().voters;
  std::vector<raft::NodeId> wanted = registry.PlacementOf(partition)->replicas;
  std::sort(voters.begin(), voters.end());
  std::sort(wanted.begin(), wanted.end());
  if (leading.configuration().joint() || !leading.configuration().learners.empty() ||
      voters != wanted) {
    std::string text = "members are not those that are wanted:";
    for (const raft::NodeId id : wanted) text += " " + NameOf(id);
    return text + "; " + StateOf(partition);
  }
  for (const raft::NodeId voter : voters) {
    const WatchedReplica* replica = NodeWith(voter) ? NodeWith(voter)->replica(partition) : nullptr;
    if (replica == nullptr || !replica->host->partition().started()) {
      return "a member has not started: " + StateOf(partition);
    }
    const raft::Replica& raft = replica->host->replica();
    const raft::Index newest = leading.last().index;
    const bool is_current = under_load
                                ? leading.IsCaughtUp(voter, kEntriesBehindMax) &&
                                      raft.core().term() == leading.term() &&
                                      raft.executed() >= leading.first_own()
                                : raft.core().last().index == newest &&
                                      raft.core().commit() == newest && raft.executed() == newest;
    if (raft.core().id() != voter || raft.rebuilding() || replica->host->lost() || !is_current) {
      return "a member is not up to date: " + StateOf(partition);
    }
  }
  return "";
}

std::string SimCluster::StateOf(uint32_t partition) const {
  std::string text = "partition " + std::to_string(partition) + ":";
  for (const auto& node : nodes_) {
    text += "\n    node " + std::to_string(node->seat());
    const WatchedReplica* replica = node->replica(partition);
    if (replica == nullptr || !replica->host->partition().started()) {
      text += !node->running() ? " does not run" : replica == nullptr ? " -" : " loads";
      continue;
    }
    static constexpr const char* kRoles[] = {"follows", "asks", "campaigns", "leads"};
    const raft::Replica& raft = replica->host->replica();
    const raft::Core& core = raft.core();
    text += std::string(" ") + kRoles[static_cast<size_t>(core.role())] + " in term " +
            std::to_string(core.term()) + " log " + std::to_string(core.last().term) + "/" +
            std::to_string(core.last().index) + " stored " + std::to_string(core.log().stored()) +
            " commit " + std::to_string(core.commit()) + " executed " +
            std::to_string(raft.executed()) + (raft.rebuilding() ? " rebuilding" : "") + " as " +
            NameOf(core.id()) + " voters";
    for (const raft::NodeId voter : core.configuration().voters) {
      text += " " + NameOf(voter);
    }
  }
  return text;
}

}  // namespace sim
