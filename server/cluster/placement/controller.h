// The controller moves the cluster towards its target placement, one registry edit at a time. Its
// functions are pure. The control group's leader calls Decide.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "discovery/ring.h"
#include "server/cluster/membership/registry.h"
#include "server/cluster/placement/replica_keeper.h"
#include "server/platform/config/settings.h"

namespace server {

inline constexpr uint64_t kGoneAfterMs = 5000;  // A node not connected for so long may be replaced.

// How long the registry has stayed the same.
enum class Calm { kNo, kSeconds, kLong };

// The known state of one node.
struct NodeFacts {
  std::string name;
  std::string cluster;      // Empty: it belongs to none.
  std::string stable_name;  // Empty while unknown.
  std::string zone;
  uint32_t protocol_version = kProtocolVersion;
  bool connected = false;
  uint64_t gone_ms = 0;  // How long it has been disconnected, capped at kGoneAfterMs.
  uint64_t registry = 0;
  std::vector<LostReplica> lost;
  std::vector<StrandedReplica> stranded;
  std::vector<std::string> absent = {};  // See Announcement.
  HealingReport healing = {};
  uint32_t threads = 0;  // See NodeMeasures.
  uint64_t room = kUnlimitedRoom;
  // It lacks the newest registry, and has not been back for as long as an election takes.
  bool has_just_returned = false;
  bool operator==(const NodeFacts&) const = default;
};

struct ControlFacts {
  std::vector<NodeFacts> nodes;  // All known nodes that are not removed.
  // Leadership::settled of each group's current leader. A group without a known leader is absent.
  std::map<uint32_t, uint64_t> settled;
  std::map<uint32_t, raft::NodeId> leaders;  // The nodes of those leaders.
  // Partitions that have had no leader for longer than an election takes. They do not count towards
  // moves_max.
  std::set<uint32_t> leaderless;
  std::set<std::string> forget;  // Pending operator requests, by node name.
  std::set<std::string> drain;
  std::set<std::string> undrain;
  std::set<std::string> give_up;
  HealingPolicy healing;
  // The most partitions that may change members at once, for balance or for a leaving node. Repairs
  // are exempt.
  size_t moves_max = 2;
  std::vector<ResizeRequest> resize;
  std::set<discovery::SlotEpoch> decided_moves;   // Those that the registry still lists.
  std::map<uint32_t, PartitionMeasure> measures;  // From each partition's leader.
  uint64_t partition_bytes_max = UINT64_MAX;
  bool hides_partitions = false;  // See Settings::prefers_one_partition.
  // All connected members have had the registry's owners of the slots for seconds.
  bool map_is_known = false;
  Calm calm = Calm::kNo;
  KeepTogether together = {};         // Empty if any client may need the usual slots of keys.
  std::set<std::string> joined = {};  // See NodeMeasures.
  bool operator==(const ControlFacts&) const = default;
};

struct Decision {
  std::optional<Registry> next;
  std::vector<std::string> why;  // One log line for each change or refusal.
};

// Caches the target placement, which is expensive to compute. It is valid only while its owner
// makes all moves, because another leader may compute a different target.
struct TargetCache {
  std::vector<discovery::RingNode> ring;
  uint32_t replication_factor = 0;
  discovery::Placement placement;

  const discovery::Placement& Of(const Registry& registry);
};

// `registry` is the newest committed one.
Decision Decide(const Registry& registry, const ControlFacts& facts, TargetCache& cache);

// Recovers a control group that can never elect a leader, in up to two edits. The first removes the
// absent members, all of which must be replaced or given up. Once all others have that revision and
// ignore those nodes, the second restarts the group. Every node may call this; only the deputy
// (DeputyOf) gets an edit, which takes effect when it is on that node's disk.
Decision DecideWithoutLeader(const Registry& registry, const ControlFacts& facts,
                             raft::NodeId self);

// Returns the reason why the node cannot be forgotten now, or nullopt if it can. Its replicas then
// move to other nodes first.
std::optional<std::string> WhyNotForget(const Registry& registry, const ControlFacts& facts,
                                        std::string_view name);

// Returns the reason why the node cannot be drained now, or nullopt if it can. Each of its
// partitions needs a connected majority of its future replicas.
std::optional<std::string> WhyNotDrain(const Registry& registry, const ControlFacts& facts,
                                       std::string_view name);

// Whether every group has committed a configuration without this member.
bool IsDrained(const Registry& registry, const ControlFacts& facts, std::string_view name);

// The distance between the current placement and the target.
struct RebalanceProgress {
  struct Move {
    uint32_t partition = 0;
    std::vector<raft::NodeId> replicas;  // The current placement, including joining replicas.
  };
  std::vector<Move> moving;  // Their members are changing.
  size_t to_move = 0;        // Replicas that have yet to be created.
  size_t to_drop = 0;        // Replicas that have yet to be removed.
  size_t leaderless = 0;     // Partitions that cannot change because they have no leader.
};
RebalanceProgress ProgressOf(const Registry& registry, const ControlFacts& facts,
                             TargetCache& cache);

// Builds the registry of revision 1. All nodes must be active.
Registry FirstRegistry(std::string cluster_id, std::vector<RegistryNode> nodes, uint32_t partitions,
                       uint32_t replication_factor);

}  // namespace server
