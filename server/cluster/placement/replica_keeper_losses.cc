// The ways in which a replica becomes lost, and what is then known of its data.
#include <algorithm>
#include <cassert>

#include "server/cluster/placement/replica_keeper.h"
#include "server/platform/logging/logging.h"

namespace server {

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
