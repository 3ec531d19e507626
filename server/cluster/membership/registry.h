// The registry lists the members of the cluster and the placement of all replicas.
//
// The founders agree on revision 1. Each later revision is an edit that the control group commits,
// or one that recovers the control group.
// Every node saves the newest committed revision that it has seen, and acts only on that one.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/partition_map.h"
#include "server/call/protocol_version.h"
#include "server/cluster/healing/healing_state.h"
#include "server/partition/replica/replica_id.h"

namespace server {

inline constexpr size_t kRegistryNodesMax = 1000;
inline constexpr size_t kReplicasMax = 16;      // Per partition.
inline constexpr size_t kControlVotersMax = 5;  // The control group's largest target size.

// An edit without the control group starts a new epoch: its revision is a later multiple of this
// number. It thus supersedes whatever the old control group has committed, or may still commit.
inline constexpr uint64_t kRevisionsPerEpoch = 1'000'000'000;
constexpr uint64_t EpochOf(uint64_t revision) { return revision / kRevisionsPerEpoch; }

struct RegistryNode {
  // A node that left or was replaced stays listed as removed, so that its id is never reused. A
  // draining node stays a member but is assigned no replicas. A dead node is like a draining one
  // until it returns.
  enum class State : uint8_t { kActive, kDead, kDraining, kLeaving, kRemoved };

  std::string name;  // 40 hex digits.
  // host:bus-port, with the announced host name if there is one; empty while unknown. A new node
  // with the stable name of an absent node replaces that node.
  std::string stable_name;
  std::string zone;
  State state = State::kActive;
  // Its ring position: its own id, or that of the node it replaced, so that replacing moves
  // nothing.
  raft::NodeId seat = raft::kNobody;
  bool operator==(const RegistryNode&) const = default;

  raft::NodeId id() const;
};

// Tells a group from the retired groups that had its id. All 0 for the groups of revision 1.
struct Founding {
  uint64_t revision = 0;
  Generation generation = 0;       // Replicas of lower generations belong to a retired group.
  discovery::SlotEpoch epoch = 0;  // PartitionMap::last_epoch at that time.
  bool operator==(const Founding&) const = default;
};

// The partitions that the cluster should have.
struct Sizing {
  uint32_t partitions = 0;  // Including one for each isolated slot. 0: those that it formed with.
  bool automatic = false;   // The controller chooses their number.
  uint32_t nodes = 0;       // The number of nodes for which it has chosen, or 0.
  discovery::SlotSet isolated = {};
  uint64_t serial = 0;  // Counts the granted requests.
  bool operator==(const Sizing&) const = default;
};

// The placement of one group's replicas.
struct GroupPlacement {
  uint64_t since = 1;                       // The revision of the last membership change.
  std::vector<raft::NodeId> replicas = {};  // Replica ids, the preferred leader first.
  // The newest former replica of each node, so that no generation is reused.
  std::vector<raft::NodeId> past = {};
  // The replica that founded the group alone, or from which quorum loss recovery restarted it.
  // kNobody if there is none, or if that replica has been removed since.
  raft::NodeId recreated = raft::kNobody;
  Founding founding = {};
  bool operator==(const GroupPlacement&) const = default;

  // Returns the node's replica, or kNobody.
  raft::NodeId ReplicaOn(raft::NodeId node) const;
  // Returns an unused replica id for the node, with a generation of at least 1. Returns nullopt
  // once all generations are used up.
  std::optional<raft::NodeId> NextReplicaOn(raft::NodeId node) const;
  // Replaces `from` with `to`. Only adds if `from` is kNobody, and only removes if `to` is kNobody.
  void Replace(raft::NodeId from, raft::NodeId to);
};

struct Registry {
  std::string cluster_id;  // 40 hex digits.
  uint64_t revision = 1;
  uint32_t replication_factor = 1;
  // All members speak this version. Data may depend on it, so it never falls, and an older node is
  // refused. It is 0 while a cluster of an earlier release lacks features; see old_features.h.
  uint32_t protocol_version = kProtocolVersion;
  std::string missing_features = {};  // Only in a revision that an earlier release has written.
  std::vector<RegistryNode> nodes;
  std::vector<GroupPlacement> placements;  // Indexed by partition.
  GroupPlacement control;
  HealingRecord healing;
  discovery::PartitionMap map;  // It has one group for each of `placements`.
  Sizing sizing;
  Generation retired_generation = 0;  // The highest that a retired group has used.
  bool operator==(const Registry&) const = default;

  // Raises protocol_version to at least `version`, which includes all features of 0.4.0.
  void RaiseProtocolVersion(uint32_t version);

  // Returns null if the node was never a member. Removed nodes are found.
  const RegistryNode* Find(std::string_view name) const;
  const RegistryNode* Find(raft::NodeId node) const;
  RegistryNode* Find(raft::NodeId node);
  // Whether the node is listed and not removed.
  bool IsMember(std::string_view name) const;
  bool IsRemoved(raft::NodeId node) const;  // Accepts a replica id too.
  std::set<raft::NodeId> RemovedNodes() const;
  // Accepts kControlGroup too. Returns null if there is no such group.
  const GroupPlacement* PlacementOf(uint32_t partition) const;
  GroupPlacement* PlacementOf(uint32_t partition);
  // Whether the group exists, and a node with revision `known` means it and not a retired one.
  bool IsKnownAt(uint32_t partition, uint64_t known) const;
  // Node ids, the preferred leader first.
  std::vector<raft::NodeId> NodesOf(uint32_t partition) const;
};

// Counts the members that are not leaving.
uint32_t StayingNodes(const Registry& registry);
// Lets a new cluster choose its number of partitions.
void MakeAutomatic(Registry& registry);

std::string Encode(const Registry& registry);
// Returns nullopt if the text is invalid or of an unsupported version. The input is untrusted.
std::optional<Registry> DecodeRegistry(std::string_view text);
// Explains to an operator why DecodeRegistry refused the text.
std::string WhyNotARegistry(std::string_view text);
// Returns the revision of a valid registry, or 0 for other text.
uint64_t RevisionOf(std::string_view text);

}  // namespace server
