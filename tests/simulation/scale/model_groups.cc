#include "tests/simulation/scale/model_groups.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/cluster/membership/registry.h"

namespace scale {

using server::NodeOf;

size_t ModelGroups::Group::running_voters() const {
  return static_cast<size_t>(
      std::ranges::count_if(voters, [this](raft::NodeId voter) { return hosts.contains(voter); }));
}

ModelGroups::ModelGroups(const Options& options, Events events)
    : options_(options), events_(std::move(events)) {}

void ModelGroups::Open(uint32_t group, raft::NodeId replica,
                       const std::vector<raft::NodeId>& founders) {
  Group& opened = groups_[group];
  opened.hosts[replica] = {};
  if (!opened.voters.empty() || founders.empty()) return;
  opened.voters.insert(founders.begin(), founders.end());
  opened.successor = founders.front();
}

void ModelGroups::Want(uint32_t group, raft::NodeId node, const Host& host) {
  for (auto& [replica, each] : groups_.at(group).hosts) {
    if (NodeOf(replica) == node) each = host;
  }
}

void ModelGroups::Close(uint32_t group, raft::NodeId node) {
  std::erase_if(groups_.at(group).hosts,
                [node](const auto& host) { return NodeOf(host.first) == node; });
}

void ModelGroups::CloseAll(raft::NodeId node) {
  for (const auto& [id, group] : groups_) Close(id, node);
}

raft::NodeId ModelGroups::LeaderOf(uint32_t group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? raft::kNobody : NodeOf(found->second.leader);
}

void ModelGroups::Step(uint64_t now_ms, uint64_t step_ms) {
  std::map<raft::NodeId, std::vector<Group*>> copying;  // By sender.
  for (auto& [id, group] : groups_) {
    Elect(id, group, now_ms);
    if (group.leader != raft::kNobody && ChangeMembers(id, group))
      copying[NodeOf(group.leader)].push_back(&group);
  }
  for (const auto& [node, groups] : copying) {
    const uint64_t share = options_.bytes_per_second * step_ms / 1000 / groups.size();
    for (Group* group : groups) group->bytes_left -= std::min(group->bytes_left, share);
  }
}

void ModelGroups::Elect(uint32_t id, Group& group, uint64_t now_ms) {
  const auto may_lead = [&group](raft::NodeId replica) {
    return group.voters.contains(replica) && group.hosts.contains(replica);
  };
  if (!group.has_majority() || (group.leader != raft::kNobody && !may_lead(group.leader))) {
    if (group.leader != raft::kNobody) SetLeader(id, group, raft::kNobody);
    group.election_ends_ms = now_ms + kElectionMs;
    return;
  }
  const raft::NodeId successor = std::exchange(group.successor, raft::kNobody);
  if (successor != group.leader && may_lead(successor)) return SetLeader(id, group, successor);
  if (group.leader != raft::kNobody || now_ms < group.election_ends_ms) return;
  std::vector<raft::NodeId> candidates;
  std::ranges::copy_if(group.voters, std::back_inserter(candidates), may_lead);
  SetLeader(id, group, candidates[id % candidates.size()]);
}

void ModelGroups::SetLeader(uint32_t id, Group& group, raft::NodeId replica) const {
  group.leader = replica;
  group.term += replica != raft::kNobody ? 1 : 0;
  group.settled = 0;
  group.joining.clear();  // A new leader copies from the beginning.
  for (const auto& [host, state] : group.hosts)
    events_.leader(NodeOf(host), id, NodeOf(replica), group.term);
}

// Returns whether the leader is copying.
bool ModelGroups::ChangeMembers(uint32_t id, Group& group) {
  const Host& host = group.hosts.at(group.leader);
  if (host.revision == group.settled) return false;
  std::set<raft::NodeId> joining;
  for (const raft::NodeId replica : host.wanted) {
    if (group.voters.contains(replica)) continue;
    if (!group.hosts.contains(replica)) return false;
    joining.insert(replica);
  }
  const size_t copies = id == server::kControlGroup ? 0 : joining.size();
  if (joining.empty() || joining != group.joining)
    group.bytes_left = copies * options_.partition_bytes;
  group.joining = std::move(joining);
  if (group.bytes_left != 0) return true;
  copies_ += copies;
  group.joining.clear();
  group.voters = {host.wanted.begin(), host.wanted.end()};
  if (group.voters.contains(group.leader)) {
    group.settled = host.revision;
    events_.settled(NodeOf(group.leader), id, group.term, group.settled);
  } else {
    group.successor = host.wanted.front();
    SetLeader(id, group, raft::kNobody);
  }
  return false;
}

}  // namespace scale
