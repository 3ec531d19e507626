// The one document that says who belongs to the cluster and where its replicas should be.
//
// Revision 1 is what the founders agreed on; each later one is an edit of the one before, committed
// in the control group. Every node keeps the newest committed one it has seen on its disk, and acts
// on no other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/replica_id.h"

namespace server {

inline constexpr size_t kRegistryNodesMax = 1000;
inline constexpr size_t kReplicasMax = 16;      // Of one partition.
inline constexpr size_t kControlVotersMax = 5;  // Wanted of the control group.

// Feature levels; each includes the lower ones. The cluster's level is raised once all members
// support it, and is never lowered. The registry may then hold data that an older version would not
// understand, so older versions can no longer join.
inline constexpr uint32_t kFeatureDrain = 1;              // Nodes may be drained.
inline constexpr uint32_t kFeatureAgain = 1;              // PeerFrame::kAnnouncementAgain.
inline constexpr uint32_t kFeatureLevel = kFeatureAgain;  // Of this program.

struct RegistryNode {
  // A node that left or was replaced stays listed as removed, so that its id is never reused. A
  // draining node stays a member but is assigned no replicas; that state needs kFeatureDrain.
  enum class State : uint8_t { kActive, kDraining, kLeaving, kRemoved };

  std::string name;  // 40 hex digits.
  // Its host name if it announces one, else host:bus-port; empty while unknown. A newcomer with the
  // stable name of a node that is gone takes over its place.
  std::string stable_name;
  std::string zone;
  State state = State::kActive;
  raft::NodeId seat = raft::kNobody;  // Where it stands on the ring: its own id, or that of the
                                      // node it replaced, so that replacing moves nothing.
  bool operator==(const RegistryNode&) const = default;

  raft::NodeId id() const;
};

// Where the replicas of one group should be.
struct RegistryPlace {
  uint64_t since = 1;                  // The revision that changed who is in it last.
  std::vector<raft::NodeId> replicas;  // Replica ids, the preferred leader first.
  // Replicas that were here before, the newest of each node, so that no generation comes twice.
  std::vector<raft::NodeId> past;
  // The replica that its group goes on from, alone at first, since a majority was lost;
  // kNobody if that never happened to it, or if this replica is gone.
  raft::NodeId reborn = raft::kNobody;
  bool operator==(const RegistryPlace&) const = default;

  // kNobody if the node has none here.
  raft::NodeId ReplicaOn(raft::NodeId node) const;
  // The next one of this node that no one has ever seen; its generation is at least 1. Nullopt once
  // all generations are used up.
  std::optional<raft::NodeId> NextReplicaOn(raft::NodeId node) const;
  // Takes `to` in for `from`, or adds `to` (`from` nobody), or takes `from` out (`to` nobody).
  void Replace(raft::NodeId from, raft::NodeId to);
};

struct Registry {
  std::string cluster_id;  // 40 hex digits.
  uint64_t revision = 1;
  uint32_t replication_factor = 1;
  uint32_t feature_level = 0;  // That all members have.
  std::vector<RegistryNode> nodes;
  std::vector<RegistryPlace> places;  // Of partition 0 and on.
  RegistryPlace control;
  bool operator==(const Registry&) const = default;

  // By name or id; null if it was never a member. A removed one is found.
  const RegistryNode* Find(std::string_view name) const;
  const RegistryNode* Find(raft::NodeId node) const;
  RegistryNode* Find(raft::NodeId node);
  // Listed, and not removed.
  bool IsMember(std::string_view name) const;
  // Of a partition or kControlGroup; null if there is no such group.
  const RegistryPlace* PlaceOf(uint32_t partition) const;
  RegistryPlace* PlaceOf(uint32_t partition);
  // Node ids, the preferred leader first.
  std::vector<raft::NodeId> NodesOf(uint32_t partition) const;
};

std::string Encode(const Registry& registry);
// Nullopt for what is not a sound registry of this version; bytes from outside, so nothing is
// asserted.
std::optional<Registry> DecodeRegistry(std::string_view text);
// For a person, when DecodeRegistry refused it: which version, or that it is damaged.
std::string WhyNotARegistry(std::string_view text);
// The revision alone, of a sound registry; 0 for other text.
uint64_t RevisionOf(std::string_view text);

}  // namespace server
