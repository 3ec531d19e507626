#include "server/cluster/healing/absent_members.h"

#include <algorithm>
#include <map>
#include <set>

namespace server {
namespace {

constexpr size_t kListedPartitionsMax = 64;

using NodeSet = std::set<raft::NodeId>;

// The facts of the connected members, by node id.
std::map<raft::NodeId, const NodeFacts*> PresentMembers(const Registry& registry,
                                                        const ControlFacts& facts) {
  std::map<raft::NodeId, const NodeFacts*> present;
  for (const NodeFacts& node : facts.nodes) {
    if (node.connected && registry.IsMember(node.name)) present[*NodeIdOf(node.name)] = &node;
  }
  return present;
}

// Their names, sorted.
std::vector<std::string> AbsentMembers(const Registry& registry, const ControlFacts& facts) {
  const auto present = PresentMembers(registry, facts);
  std::vector<std::string> absent;
  for (const RegistryNode& node : registry.nodes) {
    if (node.state == RegistryNode::State::kRemoved || present.contains(node.id())) continue;
    absent.push_back(node.name);
  }
  std::ranges::sort(absent);
  return absent;
}

// Whether the node has a replica of the group, or had one that the group may still count on.
bool IsInvolved(const GroupPlacement& placement, raft::NodeId node) {
  return placement.ReplicaOn(node) != raft::kNobody ||
         std::ranges::any_of(placement.past, [&](raft::NodeId id) { return NodeOf(id) == node; });
}

// Finds the groups that cannot commit anything, including kControlGroup.
std::set<uint32_t> GroupsWithoutMajority(const Registry& registry, const ControlFacts& facts) {
  const auto present = PresentMembers(registry, facts);
  std::set<uint32_t> groups = facts.leaderless;
  const auto check = [&](uint32_t group, const GroupPlacement& placement) {
    // While a leader changes the members, the placement does not tell who votes.
    const auto settled = facts.settled.find(group);
    if (settled != facts.settled.end() && settled->second < placement.since) return;
    size_t able = 0;
    for (const raft::NodeId replica : placement.replicas) {
      const auto node = present.find(NodeOf(replica));
      able += node != present.end() &&
              std::ranges::count(node->second->lost, group, &LostReplica::partition) == 0;
    }
    if (able * 2 <= placement.replicas.size()) groups.insert(group);
  };
  for (uint32_t id = 0; id < registry.placements.size(); ++id) check(id, registry.placements[id]);
  check(kControlGroup, registry.control);
  // A group may have lost its majority before the wanted replicas became voters.
  for (const auto& [id, node] : present) {
    for (const StrandedReplica& replica : node->stranded) {
      if (replica.what.last == kUnknownPosition || facts.settled.contains(replica.partition))
        continue;
      if (registry.PlacementOf(replica.partition) != nullptr) groups.insert(replica.partition);
    }
  }
  return groups;
}

// "3 of 16 partitions (1 4 9)"
std::string ListPartitions(const Registry& registry, const std::vector<uint32_t>& partitions) {
  std::string list;
  for (size_t i = 0; i < partitions.size() && i < kListedPartitionsMax; ++i) {
    list += (i == 0 ? "" : " ") + std::to_string(partitions[i]);
  }
  if (partitions.size() > kListedPartitionsMax) list += " ...";
  return std::to_string(partitions.size()) + " of " + std::to_string(registry.placements.size()) +
         " partitions (" + list + ")";
}

std::string JoinWords(const std::vector<std::string>& words, std::string_view separator) {
  std::string text;
  for (const std::string& word : words) text.append(text.empty() ? "" : separator).append(word);
  return text;
}

// Whether the node has reported that its replica of the partition holds nothing.
bool ReportsEmpty(const NodeFacts& node, uint32_t partition) {
  const auto lost = std::ranges::find(node.lost, partition, &LostReplica::partition);
  if (lost != node.lost.end()) return lost->last == raft::Position();
  const auto intact = std::ranges::find(node.stranded, partition, &StrandedReplica::partition);
  return intact != node.stranded.end() && intact->what.last == raft::Position();
}

bool HasReplacement(const Registry& registry, const ControlFacts& facts, const std::string& name) {
  const std::string& stable_name = registry.Find(std::string_view(name))->stable_name;
  return std::ranges::any_of(facts.nodes, [&](const NodeFacts& node) {
    return node.connected && node.cluster.empty() && !stable_name.empty() &&
           node.stable_name == stable_name;
  });
}

}  // namespace

raft::NodeId DeputyOf(const Registry& registry, const ControlFacts& facts) {
  const std::vector<std::string> absent = AbsentMembers(registry, facts);
  const auto present = PresentMembers(registry, facts);
  for (const auto& [id, node] : present) {
    if (node->registry != registry.revision || node->absent != absent) return raft::kNobody;
  }
  // A node that was admitted in a revision which the members have missed will pass it on.
  const bool outdated = std::ranges::any_of(facts.nodes, [&](const NodeFacts& node) {
    return node.connected && node.registry > registry.revision;
  });
  return outdated || present.empty() ? raft::kNobody : present.begin()->first;
}

std::optional<std::string> WhyReplicasCannotMove(const Registry& registry,
                                                 const ControlFacts& facts, raft::NodeId node) {
  const std::set<uint32_t> stuck = GroupsWithoutMajority(registry, facts);
  const bool control = stuck.contains(kControlGroup);
  std::vector<uint32_t> partitions;
  for (const uint32_t id : stuck) {
    if (id != kControlGroup && IsInvolved(registry.placements[id], node)) partitions.push_back(id);
  }
  if (!control && partitions.empty()) return std::nullopt;

  std::vector<std::string> groups;
  if (control) groups.emplace_back("the control group");
  if (!partitions.empty()) groups.push_back(ListPartitions(registry, partitions));
  const std::string why = "There is no majority in " + JoinWords(groups, " and in ") + ". ";
  std::vector<std::string> awaited = AbsentMembers(registry, facts);
  std::erase_if(awaited, [&](const std::string& name) {
    return !control && std::ranges::none_of(partitions, [&](uint32_t id) {
      return IsInvolved(registry.placements[id], *NodeIdOf(name));
    });
  });
  if (awaited.empty()) return why + "Try again when the cluster has recovered";
  return why +
         "Start the missing nodes, or replace them at the same address. If they are gone for good, "
         "CLUSTER FORGET " +
         JoinWords(awaited, " ") +
         " FORCE continues without them: " + DescribeLoss(registry, facts, awaited);
}

std::optional<std::string> WhyNotGone(const Registry& registry, const ControlFacts& facts,
                                      std::string_view name) {
  const std::string node = "Node " + std::string(name);
  if (registry.Find(name) == nullptr) return "Unknown node " + std::string(name);
  if (!registry.IsMember(name)) return node + " has left";
  const auto present = PresentMembers(registry, facts);
  if (present.contains(*NodeIdOf(name))) return node + " is connected: forget it without FORCE";
  for (const auto& [id, other] : present) {
    if (std::ranges::count(other->absent, name) != 0) continue;
    return node + " has not been out of reach of node " + other->name + " for " +
           std::to_string(kGoneAfterMs / 1000) + " s";
  }
  return std::nullopt;
}

std::optional<std::string> WhyNotGiveUp(const Registry& registry, const ControlFacts& facts,
                                        const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (auto why = WhyNotGone(registry, facts, name)) return why;
  }
  const bool has_home = std::ranges::any_of(PresentMembers(registry, facts), [&](const auto& node) {
    return registry.Find(node.first)->state == RegistryNode::State::kActive;
  });
  if (!has_home) return "All connected nodes are drained or leaving";

  if (!GroupsWithoutMajority(registry, facts).contains(kControlGroup)) return std::nullopt;
  std::vector<std::string> others = AbsentMembers(registry, facts);
  std::erase_if(others, [&](const std::string& other) {
    return std::ranges::count(names, other) != 0 || HasReplacement(registry, facts, other);
  });
  if (others.empty()) return std::nullopt;
  return "The control group cannot recover while other members are missing. Start them, or name "
         "them too: " +
         JoinWords(others, " ");
}

std::string DescribeLoss(const Registry& registry, const ControlFacts& facts,
                         const std::vector<std::string>& names) {
  NodeSet gone;
  for (const std::string& name : names) gone.insert(*NodeIdOf(name));
  const auto is_gone = [&](raft::NodeId replica) {
    return gone.contains(NodeOf(replica)) || registry.IsRemoved(replica);
  };
  const std::set<uint32_t> stuck = GroupsWithoutMajority(registry, facts);
  std::vector<uint32_t> emptied;
  std::vector<uint32_t> shortened;
  const auto present = PresentMembers(registry, facts);
  for (uint32_t id = 0; id < registry.placements.size(); ++id) {
    const GroupPlacement& placement = registry.placements[id];
    const bool was_moving =
        !facts.settled.contains(id) && std::ranges::any_of(placement.past, is_gone);
    if (!was_moving && !(stuck.contains(id) && std::ranges::any_of(placement.replicas, is_gone)))
      continue;
    const bool empty = std::ranges::all_of(placement.replicas, [&](raft::NodeId replica) {
      const auto node = present.find(NodeOf(replica));
      return is_gone(replica) || (node != present.end() && ReportsEmpty(*node->second, id));
    });
    const bool has_survivor = std::ranges::any_of(placement.past, [&](raft::NodeId replica) {
      const auto node = present.find(NodeOf(replica));
      return !is_gone(replica) && node != present.end() && !ReportsEmpty(*node->second, id) &&
             std::ranges::count(node->second->stranded, id, &StrandedReplica::partition) != 0;
    });
    (empty && !has_survivor ? emptied : shortened).push_back(id);
  }
  std::vector<std::string> losses;
  if (!emptied.empty()) losses.push_back(ListPartitions(registry, emptied) + " lose all keys");
  if (!shortened.empty()) {
    losses.push_back(ListPartitions(registry, shortened) + " may lose their latest writes");
  }
  if (stuck.contains(kControlGroup)) {
    losses.emplace_back("the latest changes to users, passwords and functions may be lost");
  }
  return losses.empty() ? "nothing is lost" : JoinWords(losses, "; ");
}

}  // namespace server
