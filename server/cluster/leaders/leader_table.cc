#include "server/cluster/leaders/leader_table.h"

#include <algorithm>
#include <utility>

namespace server {

const PartitionPlacement* LeaderTable::Find(uint32_t partition) const {
  if (partition == kControlGroup) return &control_;
  return partition < partitions_.size() ? &partitions_[partition] : nullptr;
}

bool LeaderTable::LeadsHere(uint32_t partition) const {
  const PartitionPlacement* group = Find(partition);
  return group != nullptr && group->leader == self_ &&
         !std::any_of(lost_.begin(), lost_.end(),
                      [&](const LostReplica& lost) { return lost.partition == partition; });
}

std::vector<Leadership> LeaderTable::OwnLeaderships() const {
  std::vector<Leadership> leads;
  const auto add = [&](uint32_t partition) {
    if (!LeadsHere(partition)) return;
    const raft::Term term = Find(partition)->term;
    const auto settled = own_settled_.find(partition);
    const bool known = settled != own_settled_.end() && settled->second.term == term;
    leads.push_back({partition, term, known ? settled->second.settled : 0});
  };
  for (uint32_t id = 0; id < partitions_.size(); ++id) add(id);
  if (!partitions_.empty()) add(kControlGroup);
  return leads;
}

void LeaderTable::SetRegistry(const Registry& registry) {
  ++version_;
  partitions_.resize(registry.placements.size());
  founded_.resize(partitions_.size());
  for (uint32_t id = 0; id < partitions_.size(); ++id) {
    const uint64_t founded = registry.placements[id].founding.revision;
    if (std::exchange(founded_[id], founded) == founded) continue;
    partitions_[id] = {};  // A retired group had this id.
    own_claims_.erase(id);
    own_settled_.erase(id);
  }
  const std::set<raft::NodeId> removed = registry.RemovedNodes();
  const auto update = [&](uint32_t id, PartitionPlacement& group) {
    group.replicas = registry.NodesOf(id);
    if (removed.contains(group.leader)) group.leader = raft::kNobody;
    // After quorum loss recovery, a group may reuse terms of its previous incarnation.
    const raft::NodeId recreated = registry.PlacementOf(id)->recreated;
    if (recreated == raft::kNobody || std::exchange(recreated_[id], recreated) == recreated) return;
    group.leader = raft::kNobody;
    group.term = 0;
    own_claims_.erase(id);
    own_settled_.erase(id);
  };
  for (uint32_t id = 0; id < partitions_.size(); ++id) update(id, partitions_[id]);
  update(kControlGroup, control_);
}

LeaderTable::Update LeaderTable::OnLeader(uint32_t partition, raft::NodeId leader,
                                          raft::Term term) {
  if (Find(partition) == nullptr) return Update::kNone;
  PartitionPlacement& group = partition == kControlGroup ? control_ : partitions_[partition];
  // Only local replicas report kNobody. This one led and can no longer reach a majority.
  const bool stepped_down = leader == raft::kNobody && term == group.term && group.leader == self_;
  const bool newer = term > group.term ||
                     (term == group.term && leader != raft::kNobody && leader != group.leader);
  if (!stepped_down && !newer) return Update::kNone;
  ++version_;
  group.term = term;
  group.leader = leader;
  if (leader != raft::kNobody) group.last_leader = leader;
  if (stepped_down) return Update::kSteppedDown;
  return leader == self_ ? Update::kLeadsHere : Update::kOther;
}

void LeaderTable::OnLocalReport(uint32_t partition, raft::NodeId leader, raft::Term term) {
  own_claims_.erase(partition);
  if (leader != self_) return;
  own_claims_[partition] = term;
  reviewed_version_ = 0;
}

std::vector<Leadership> LeaderTable::Review(const NodeTable& nodes, const Registry& registry) {
  constexpr int kHiddenReviewsMax = 12;
  const uint64_t version = version_ + nodes.version();
  if (std::exchange(reviewed_version_, version) == version && hidden_.empty()) return {};
  std::map<uint32_t, std::pair<Leadership, raft::NodeId>> highest;
  for (const auto& [id, term] : own_claims_) highest[id] = {{id, term}, self_};
  for (const auto& [name, entry] : nodes.entries()) {
    if (!entry.node.connected || entry.node.suspected || !registry.IsMember(name)) continue;
    for (const Leadership& lead : entry.announced.leads) {
      if (registry.IsKnownAt(lead.partition, entry.announced.registry) &&
          !registry.healing.Overrules(entry.node.id, lead.partition, lead.term) &&
          lead.term >= highest[lead.partition].first.term)
        highest[lead.partition] = {lead, entry.node.id};
    }
  }
  std::map<uint32_t, int> before = std::exchange(hidden_, {});
  std::vector<Leadership> accepted;
  for (const auto& [id, claim] : highest) {
    const auto& [lead, node] = claim;
    // A higher claim undoes a wrong replacement, because repeated announcements are ignored.
    if (Find(id) == nullptr || lead.term == Find(id)->term) continue;
    hidden_[id] = before[id] + 1;
    if (hidden_[id] <= kHiddenReviewsMax) continue;
    (id == kControlGroup ? control_ : partitions_[id]).term = 0;
    OnLeader(id, node, lead.term);
    accepted.push_back(lead);
  }
  return accepted;
}

bool LeaderTable::OnOwnSettled(const Leadership& settled) {
  if (std::exchange(own_settled_[settled.partition], settled) == settled) return false;
  ++version_;
  return true;
}

void LeaderTable::SetLost(const std::vector<LostReplica>& lost) {
  if (lost_ == lost) return;
  lost_ = lost;
  ++version_;
}

}  // namespace server
