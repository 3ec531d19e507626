// Turns what is into what should be, one edit of the registry at a time. Pure: it takes values and
// returns the next registry or nothing. Asked where the control group's leader is.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "discovery/ring.h"
#include "server/cluster/registry.h"
#include "server/cluster/replica_keeper.h"

namespace server {

inline constexpr uint64_t kGoneAfterMs = 5000;  // A node not connected for so long may be replaced.

// What is known of one node that talks to us.
struct NodeFacts {
  std::string name;
  std::string cluster;      // Empty: it belongs to none.
  std::string stable_name;  // Empty while unknown.
  std::string zone;
  uint32_t features = 0;
  bool connected = false;
  uint64_t gone_ms = 0;  // For how long it has not been connected, as far as we know.
  uint64_t registry = 0;
  std::vector<LostReplica> lost;
  std::vector<StrandedReplica> stranded;
  bool operator==(const NodeFacts&) const = default;
};

struct ControlFacts {
  std::vector<NodeFacts> nodes;  // All that are known, this one included.
  // Per group, what its present leader announced; absent while none is known.
  std::map<uint32_t, uint64_t> settled;
  // Those that have had none for so long that nothing is known of when they will: they do not count
  // as moving.
  std::set<uint32_t> leaderless;
  std::set<std::string> forget;  // Names whose removal somebody has asked for.
  std::set<std::string> drain;   // Likewise.
  std::set<std::string> undrain;
  // Partitions whose members change at once for balance or for a node that leaves. Repairs wait for
  // nobody.
  size_t moves_max = 2;
  bool operator==(const ControlFacts&) const = default;
};

struct Decision {
  std::optional<Registry> next;
  std::vector<std::string> why;  // One event for each change, or for what is refused.
};

// The ring's last answer, which takes long to find, and for whom. It stands while whoever asked for
// it is the only one who moves anything: another leader may have another answer.
struct TargetCache {
  std::vector<discovery::RingNode> ring;
  uint32_t replication_factor = 0;
  discovery::Placement placement;

  const discovery::Placement& Of(const Registry& registry);
};

// `registry` is the newest committed one.
Decision Decide(const Registry& registry, const ControlFacts& facts, TargetCache& cache);

// Why this node must not be forgotten now; nullopt if it may. Its replicas then move to others
// first.
std::optional<std::string> WhyNotForget(const Registry& registry, const ControlFacts& facts,
                                        std::string_view name);

// Why this node must not be drained now; nullopt if it may. For each partition that it has a
// replica of, a majority of those that would have it then must be there.
std::optional<std::string> WhyNotDrain(const Registry& registry, const ControlFacts& facts,
                                       std::string_view name);

// Whether every group runs without this member, and knows it.
bool IsDrained(const Registry& registry, const ControlFacts& facts, std::string_view name);

// How far the places are from what the ring wants.
struct RebalanceProgress {
  struct Move {
    uint32_t partition = 0;
    std::vector<raft::NodeId> replicas;  // As wanted now: those that are there, and who joins.
  };
  std::vector<Move> moving;  // Their members are changing.
  size_t to_move = 0;        // Replicas that are to be on a node that has none of the partition.
  size_t to_drop = 0;        // Replicas on nodes that are to have none.
  size_t leaderless = 0;     // Partitions that nobody leads, and so nobody changes.
};
RebalanceProgress ProgressOf(const Registry& registry, const ControlFacts& facts,
                             TargetCache& cache);

// The registry of revision 1: the ring's answer for these nodes, which are all active, and have
// all the features of this level.
Registry FirstRegistry(std::string cluster_id, std::vector<RegistryNode> nodes, uint32_t partitions,
                       uint32_t replication_factor, uint32_t feature_level);

}  // namespace server
