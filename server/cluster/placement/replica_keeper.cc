#include "server/cluster/placement/replica_keeper.h"

#include <algorithm>
#include <cassert>

#include "server/cluster/healing/quorum_recovery.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kRetryMs = 3000;  // The delay after a disk error.

}  // namespace

ReplicaKeeper::ReplicaKeeper(raft::NodeId node, std::vector<Record> records, Events events)
    : node_(node), events_(std::move(events)) {
  for (Record& record : records) {
    const uint32_t partition = record.partition;
    if (record.state == State::kLost) unhealthy_.insert(partition);
    replicas_[partition] = {.record = std::move(record)};
  }
}

void ReplicaKeeper::Start() {
  assert(!started_);
  started_ = true;
  Reconcile();
}

void ReplicaKeeper::SetRegistry(const Registry& registry) {
  if (registry_ && registry_->revision >= registry.revision) return;
  registry_ = registry;
  removed_ = registry.IsRemoved(node_);
  if (started_) Reconcile();
}

void ReplicaKeeper::OnSettled(uint32_t partition, uint64_t revision) {
  uint64_t& known = settled_[partition];
  if (revision <= known) return;
  known = revision;
  if (!started_ || !registry_) return;
  const GroupPlacement* placement = registry_->PlacementOf(partition);
  if (placement == nullptr) return;
  const auto end = log_ends_.find(partition);
  if (end != log_ends_.end() && revision >= placement->since &&
      placement->ReplicaOn(node_) != ReplicaIdOf(node_, end->second.generation))
    log_ends_.erase(end);
  Reconcile(partition, *placement);
}

void ReplicaKeeper::Tick(uint64_t now_ms) {
  now_ms_ = now_ms;
  if (!started_) return;
  PruneUnhealthy();
  if (unsaved_) {
    if (now_ms < save_again_ms_) return;
    save_again_ms_ = now_ms + kRetryMs;
    if (Save()) Reconcile();
    return;
  }
  if (now_ms < next_retry_ms_) return;
  bool due = false;
  next_retry_ms_ = UINT64_MAX;
  for (auto& [partition, replica] : replicas_) {
    if (replica.retry_ms == 0) continue;
    if (now_ms >= replica.retry_ms) {
      replica.retry_ms = 0;
      due = true;
    } else {
      next_retry_ms_ = std::min(next_retry_ms_, replica.retry_ms);
    }
  }
  if (due) Reconcile();
}

void ReplicaKeeper::PruneUnhealthy() {
  std::erase_if(unhealthy_, [this](uint32_t partition) {
    const auto found = replicas_.find(partition);
    return found == replicas_.end() || (found->second.record.state != State::kLost &&
                                        !found->second.stranded && !IsOutgoing(partition));
  });
}

bool ReplicaKeeper::IsOutgoing(uint32_t partition) const {
  const GroupPlacement* placement = registry_ ? registry_->PlacementOf(partition) : nullptr;
  return placement != nullptr && placement->ReplicaOn(node_) == raft::kNobody;
}

void ReplicaKeeper::RetryLater(Replica& replica) {
  replica.retry_ms = now_ms_ + kRetryMs;
  next_retry_ms_ = std::min(next_retry_ms_, replica.retry_ms);
}

void ReplicaKeeper::Reconcile() {
  if (!started_) return;
  std::vector<uint32_t> open;  // Opening may fail, and then changes the map.
  for (const auto& [partition, replica] : replicas_) open.push_back(partition);
  for (const uint32_t partition : open) {
    const auto found = replicas_.find(partition);
    if (found == replicas_.end()) continue;
    if (found->second.record.state == State::kWiping || HoldsRetired(partition)) {
      Wipe(partition);
      continue;
    }
    // A group can run from its members' logs even without a registry.
    if (IsDiscarded(found->second.record)) continue;
    if (!removed_ && found->second.record.state == State::kLive && !found->second.open)
      Open(found->second);
  }
  if (!registry_) return;
  // Copy the registry, because a callback may set a newer one.
  const Registry registry = *registry_;
  for (uint32_t partition = 0; partition < registry.placements.size(); ++partition) {
    Reconcile(partition, registry.placements[partition]);
  }
  Reconcile(kControlGroup, registry.control);
}

void ReplicaKeeper::Reconcile(uint32_t partition, const GroupPlacement& placement) {
  const raft::NodeId wanted = placement.ReplicaOn(node_);
  const auto found = replicas_.find(partition);
  if (found == replicas_.end()) {
    if (wanted != raft::kNobody && !removed_) Create(partition, wanted, placement);
    return;
  }
  Replica& replica = found->second;
  if (!replica.warm_voters.empty() && !MayStayWarm(*registry_, placement, replica.warm_voters)) {
    replica.warm_voters.clear();
    replica.last = {};
  }
  if (replica.record.state == State::kWiping || HoldsRetired(partition)) return Wipe(partition);
  if (removed_) return Abandon(replica, placement);
  if (IsDiscarded(replica.record)) {
    // It must not serve again, even if the wipe has to wait for the disk.
    if (std::exchange(replica.open, false) && events_.close) events_.close(partition);
    return Wipe(partition);
  }
  if (wanted == raft::kNobody) {
    if (replica.open) Want(partition, placement);
    // Until the group runs without this replica, it may be needed for a majority or for recovery.
    unhealthy_.insert(partition);
    const auto settled = settled_.find(partition);
    const bool done = settled != settled_.end() && settled->second >= placement.since;
    if (done) Wipe(partition);
    return;
  }
  if (GenerationOf(wanted) > replica.record.generation) return Replace(partition, placement);
  if (replica.open) Want(partition, placement);
}

bool ReplicaKeeper::IsDiscarded(const Record& record) const {
  const GroupRestart* restart =
      registry_ ? registry_->healing.RestartOf(record.partition) : nullptr;
  return restart != nullptr && restart->Discards(ReplicaIdOf(node_, record.generation));
}

// This node was removed. If the group has continued without a majority, or is about to, the replica
// may hold the only copy of acknowledged writes. Its files are then left to the operator.
void ReplicaKeeper::Abandon(Replica& replica, const GroupPlacement& placement) {
  const uint32_t partition = replica.record.partition;
  if (placement.recreated == raft::kNobody && placement.ReplicaOn(node_) == raft::kNobody)
    return Wipe(partition);
  if (replica.record.state == State::kLost) return;
  logging::Warn(
      "partition {} has continued without this node: its files are kept, and may hold writes that "
      "the cluster lacks",
      partition);
  if (replica.open && events_.close) events_.close(partition);
  MarkLost(replica, "");
  Save();  // If saving fails, the next start finds the node removed again.
}

// Replaces the replica with one of a higher generation.
void ReplicaKeeper::Replace(uint32_t partition, const GroupPlacement& placement) {
  Replica& replica = replicas_.at(partition);
  const raft::NodeId wanted = placement.ReplicaOn(node_);
  assert(GenerationOf(wanted) > replica.record.generation);  // An id is never reused.
  const bool recreated = placement.recreated == wanted;
  if (recreated && replica.record.state == State::kLive) return Conclude(replica, wanted);
  if (!recreated && replica.has_stopped_warm && events_.keep) return Renew(replica, wanted);
  replica.has_stopped_warm = false;
  if (!recreated || replica.last == raft::Position() || replica.is_unloadable)
    return Wipe(partition);
  if (replica.unrecorded) return OnRecreated(partition);
  if (replica.recreated != raft::kNobody || replica.last == kUnknownPosition || !events_.recreate)
    return;
  logging::Warn("partition {} goes on from {}/{}, which replica {:016x} left", partition,
                replica.last.term, replica.last.index,
                ReplicaIdOf(node_, replica.record.generation));
  replica.recreated = wanted;
  replica.warm_voters.clear();
  replica.open = true;
  events_.recreate(partition, wanted);
}

// A warm replica has no log and no vote to forget. A crash drops its checkpoint.
void ReplicaKeeper::Renew(Replica& replica, raft::NodeId wanted) {
  const uint32_t partition = replica.record.partition;
  const Replica before = replica;
  replica = {.record = {.partition = partition, .generation = GenerationOf(wanted)}};
  if (!Save()) {
    replica = before;
    return;
  }
  logging::Info("partition {} starts anew as replica {:016x}", partition, wanted);
  events_.keep(partition);
  Open(replica);
}

// A live replica's data is in memory or in an open log. It must be checkpointed and closed before a
// new replica can start from it.
void ReplicaKeeper::Conclude(Replica& replica, raft::NodeId wanted) {
  if (!replica.open || replica.concluding != raft::kNobody || !events_.conclude) return;
  replica.concluding = wanted;
  logging::Warn("partition {} lost a majority of its replicas: what replica {:x} has is kept",
                replica.record.partition, ReplicaIdOf(node_, replica.record.generation));
  events_.conclude(replica.record.partition);
}

void ReplicaKeeper::OnConcluded(uint32_t partition, const raft::Position& last) {
  const auto found = replicas_.find(partition);
  if (found == replicas_.end() || found->second.concluding == raft::kNobody) return;
  MarkLost(found->second, "");
  found->second.last = last;
  if (Save()) Reconcile();  // Otherwise Tick reconciles once saving succeeds.
}

void ReplicaKeeper::OnStranded(uint32_t partition, std::optional<Stranded> stranded) {
  const auto found = replicas_.find(partition);
  if (found == replicas_.end()) return;
  if (stranded) unhealthy_.insert(partition);
  found->second.stranded = std::move(stranded);
}

void ReplicaKeeper::OnRecreated(uint32_t partition) {
  const auto found = replicas_.find(partition);
  if (found == replicas_.end() || found->second.recreated == raft::kNobody) return;
  Replica& replica = found->second;
  const Record before = replica.record;
  replica.record = {.partition = partition,
                    .generation = GenerationOf(replica.recreated),
                    .state = State::kLive,
                    .founders = {replica.recreated}};
  replica.unrecorded = !Save();
  if (replica.unrecorded) {
    // Tick retries. A restart before that repeats the re-creation.
    replica.record = before;
    return;
  }
  replica.recreated = raft::kNobody;
  if (const GroupPlacement* placement = registry_ ? registry_->PlacementOf(partition) : nullptr)
    Reconcile(partition, *placement);
}

// Creates this node's first record of the partition.
void ReplicaKeeper::Create(uint32_t partition, raft::NodeId wanted,
                           const GroupPlacement& placement) {
  assert(!replicas_.contains(partition));  // The new replica would inherit the old one's files.
  const Generation generation = GenerationOf(wanted);
  Replica replica{.record = {.partition = partition, .generation = generation}};
  // All replicas were lost with their disks, so this one founds the group again.
  if (placement.recreated == wanted) replica.record.founders = {wanted};
  if (generation == 0) {
    if (placement.since == 1) {  // The placement still lists the founders.
      replica.record.founders = placement.replicas;
    } else {
      // This founder got the registry too late to learn the initial members. It has promised
      // nothing yet, so a joining replica can replace it.
      replica.record.state = State::kLost;
      replica.last = {};
      unhealthy_.insert(partition);
    }
  }
  replicas_[partition] = std::move(replica);
  if (!Save()) {
    replicas_.erase(partition);
    return;
  }
  if (replicas_[partition].record.state == State::kLive) Open(replicas_[partition]);
}

void ReplicaKeeper::Open(Replica& replica) {
  assert(replica.record.state == State::kLive);  // A replica that lost state must not vote.
  assert(!replica.open);
  const uint32_t partition = replica.record.partition;
  replica.open = true;                                // A nested OnLost resets this.
  replica.stranded = Stranded{kUnknownPosition, {}};  // Until its host reports.
  unhealthy_.insert(partition);
  const std::vector<raft::NodeId> founders = replica.record.founders;
  events_.open(partition, ReplicaIdOf(node_, replica.record.generation), founders);
  const auto found = replicas_.find(partition);
  if (found == replicas_.end() || !found->second.open || !registry_) return;
  if (const GroupPlacement* placement = registry_->PlacementOf(partition))
    Want(partition, *placement);
}

void ReplicaKeeper::Want(uint32_t partition, const GroupPlacement& placement) {
  const GroupRestart* restart = registry_->healing.RestartOf(partition);
  if (restart != nullptr && restart->heir == placement.ReplicaOn(node_) && events_.inherit &&
      GenerationOf(restart->heir) == replicas_.at(partition).record.generation) {
    events_.inherit(partition, restart->term);
  }
  events_.want(partition, placement.replicas, placement.since);
}

void ReplicaKeeper::Wipe(uint32_t partition) {
  Replica& replica = replicas_.at(partition);
  if (replica.wiping || replica.retry_ms > now_ms_) return;
  if (replica.record.state != State::kWiping) {
    const State before = std::exchange(replica.record.state, State::kWiping);
    if (!Save()) {
      replica.record.state = before;
      RetryLater(replica);
      return;
    }
  }
  // A late OnConcluded or OnRecreated must not record the replica as one that has data.
  replica.open = replica.unrecorded = false;
  replica.concluding = replica.recreated = raft::kNobody;
  replica.warm_voters.clear();
  replica.has_stopped_warm = replica.is_unloadable = false;
  replica.wiping = true;
  events_.wipe(partition, [this, partition](bool ok) { OnWiped(partition, ok); });
}

void ReplicaKeeper::OnWiped(uint32_t partition, bool ok) {
  Replica& replica = replicas_.at(partition);
  assert(replica.wiping);
  replica.wiping = false;
  const GroupPlacement* placement = registry_ ? registry_->PlacementOf(partition) : nullptr;
  const raft::NodeId wanted =
      placement == nullptr || removed_ ? raft::kNobody : placement->ReplicaOn(node_);
  const Record wiped = replica.record;
  if (!ok || (placement == nullptr && !HoldsRetired(partition))) {
    RetryLater(replica);
    return;
  }
  if (wanted != raft::kNobody && GenerationOf(wanted) <= wiped.generation) {
    // The replica is wiped but still placed here. The wipe began under a registry that this node no
    // longer has. Report the replica as lost.
    replica.record.state = State::kLost;
    replica.last = {};
    unhealthy_.insert(partition);
    if (!Save()) {
      replica.record = wiped;
      RetryLater(replica);
    }
    return;
  }
  replicas_.erase(partition);
  if (wanted == raft::kNobody) {
    if (Save()) return;
  } else {
    Replica fresh{.record = {.partition = partition, .generation = GenerationOf(wanted)}};
    // All replicas were lost and empty, so this one founds the group again.
    if (placement->recreated == wanted) fresh.record.founders = {wanted};
    replicas_[partition] = fresh;
    if (Save()) {
      logging::Info("partition {} starts anew as replica {:016x}", partition, wanted);
      return Open(replicas_[partition]);
    }
  }
  replicas_[partition] = Replica{.record = wiped};
  RetryLater(replicas_[partition]);
}

bool ReplicaKeeper::HoldsRetired(uint32_t partition) const {
  const auto found = replicas_.find(partition);
  if (found == replicas_.end() || !registry_) return false;
  const GroupPlacement* placement = registry_->PlacementOf(partition);
  if (placement == nullptr) return registry_->map.IsRetired(partition);
  return found->second.record.generation < placement->founding.generation;
}

bool ReplicaKeeper::Save() {
  unsaved_ = !events_.save(records());
  return !unsaved_;
}

std::vector<LostReplica> ReplicaKeeper::lost() const {
  std::vector<LostReplica> lost;
  for (const uint32_t partition : unhealthy_) {
    const auto found = replicas_.find(partition);
    if (found == replicas_.end()) continue;
    const Replica& replica = found->second;
    if (replica.record.state != State::kLost) continue;
    lost.push_back({partition, replica.record.generation, replica.last,
                    !replica.warm_voters.empty(), replica.is_unloadable});
  }
  return lost;
}

std::vector<StrandedReplica> ReplicaKeeper::stranded() const {
  std::vector<StrandedReplica> stranded;
  for (const uint32_t partition : unhealthy_) {
    const auto found = replicas_.find(partition);
    if (found == replicas_.end()) continue;
    const Replica& replica = found->second;
    if (!replica.open || (!replica.stranded && !IsOutgoing(partition))) continue;
    stranded.push_back({partition, replica.record.generation,
                        replica.stranded.value_or(Stranded{kUnknownPosition, {}})});
    stranded.back().what.members.learners.clear();
  }
  return stranded;
}

std::vector<ReplicaKeeper::Record> ReplicaKeeper::records() const {
  std::vector<Record> records;
  for (const auto& [partition, replica] : replicas_) records.push_back(replica.record);
  return records;
}

// The ways in which a replica becomes lost, and what is then known of its data.

bool ReplicaKeeper::LoseRecalled(const Registry& next) {
  for (uint32_t id = 0; registry_ && id <= next.placements.size(); ++id) {
    const uint32_t partition = id < next.placements.size() ? id : kControlGroup;
    const GroupPlacement* before = registry_->PlacementOf(partition);
    const raft::NodeId wanted = next.PlacementOf(partition)->ReplicaOn(node_);
    if (before == nullptr) continue;
    if (const auto found = replicas_.find(partition); found != replicas_.end()) {
      if (EpochOf(next.revision) != EpochOf(registry_->revision))
        LoseIfOfOtherGroup(found->second, *before, *next.PlacementOf(partition));
      continue;
    }
    if (std::ranges::count(before->past, wanted) == 0) continue;
    replicas_[partition] = {.record = {.partition = partition, .generation = GenerationOf(wanted)},
                            .last = {}};
    MarkLost(replicas_[partition], "it was wiped before its move was taken back");
    unsaved_ = true;
  }
  return !unsaved_ || Save();
}

// A node that was given up may return, and admit a new node before it learns of its removal. The
// real cluster then gives that new node the same replica id, in a group with another log.
void ReplicaKeeper::LoseIfOfOtherGroup(Replica& replica, const GroupPlacement& before,
                                       const GroupPlacement& next) {
  const raft::NodeId id = ReplicaIdOf(node_, replica.record.generation);
  if (replica.record.state != State::kLive || next.ReplicaOn(node_) != id) return;
  if (next.recreated == raft::kNobody || next.recreated == before.recreated || next.recreated == id)
    return;
  if (replica.open && events_.close) events_.close(replica.record.partition);
  MarkLost(replica, "it has joined a group that the cluster had given up");
  replica.last = {};
  unsaved_ = true;
}

void ReplicaKeeper::LoseAtStart(
    const std::map<uint32_t, std::string>& reasons,
    const std::function<raft::Position(uint32_t partition)>& last_on_disk) {
  assert(!started_);
  for (auto& [partition, replica] : replicas_) {
    if (replica.record.state == State::kWiping) continue;
    if (const auto found = reasons.find(partition); found != reasons.end())
      MarkLost(replica, found->second);
    if (replica.record.state == State::kLost) replica.last = last_on_disk(partition);
  }
  // If saving fails, the next start detects the same losses.
  if (!reasons.empty()) Save();
}

void ReplicaKeeper::SetWarm(uint32_t partition, const raft::Configuration& members) {
  assert(!started_);
  const auto found = replicas_.find(partition);
  if (found == replicas_.end() || found->second.record.state != State::kLost) return;
  found->second.has_stopped_warm = true;
  log_ends_[partition] = {found->second.record.generation, found->second.last};
  std::vector<raft::NodeId>& voters = found->second.warm_voters = members.voters;
  voters.insert(voters.end(), members.outgoing.begin(), members.outgoing.end());
  voters.push_back(ReplicaIdOf(node_, found->second.record.generation));
}

void ReplicaKeeper::OnLost(uint32_t partition, const std::string& reason, raft::Position last,
                           raft::Position log_end) {
  const auto found = replicas_.find(partition);
  if (found == replicas_.end() || found->second.record.state == State::kWiping) return;
  Replica& replica = found->second;
  const bool was_live = replica.record.state == State::kLive;
  const raft::NodeId chosen = was_live ? replica.concluding : replica.recreated;
  if (chosen == raft::kNobody && !was_live) return;
  if (chosen != raft::kNobody) {
    logging::Error("partition {} cannot continue from its files here: {}", partition, reason);
    replica.record.generation = GenerationOf(chosen);
    replica.recreated = raft::kNobody;
    replica.open = replica.unrecorded = false;
    // A concluding replica competes again if the end of its files is known.
    replica.is_unloadable = !was_live || last == kUnknownPosition;
    if (was_live && replica.is_unloadable && replica.stranded) last = replica.stranded->last;
    if (!was_live) log_end = std::max(log_end, replica.last);
    if (!was_live) last = std::max(last, replica.last);
  }
  MarkLost(replica, reason);
  // The position read at the start is outdated, because the host may have written since.
  replica.last = last;
  if (log_end != kUnknownPosition) log_ends_[partition] = {replica.record.generation, log_end};
  Save();  // If saving fails, the next start detects the loss.
  Reconcile();
}

void ReplicaKeeper::OnCorrupt(uint32_t partition) {
  const auto found = replicas_.find(partition);
  if (found != replicas_.end() && found->second.is_unloadable) found->second.last = {};
}

void ReplicaKeeper::MarkLost(Replica& replica, const std::string& reason) {
  if (replica.record.state == State::kLost) return;
  if (!reason.empty()) {  // An empty reason has already been logged.
    logging::Error("partition {} lost its replica {:016x}: {}; it waits for a new one",
                   replica.record.partition, ReplicaIdOf(node_, replica.record.generation), reason);
  }
  replica.record.state = State::kLost;
  replica.open = false;
  replica.concluding = raft::kNobody;
  replica.stranded.reset();
  unhealthy_.insert(replica.record.partition);
}

}  // namespace server
