// The state of the whole cluster, and what is wrong with it. These functions are pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/topology.h"
#include "server/commands/overview/facts.h"
#include "server/partition/execution/standby_record.h"

namespace server::overview {

enum class Health : uint8_t { kUp, kLoading, kStopping, kSilent, kDown };

struct NodeRow {
  ClusterNode node;
  std::string name;
  std::string version;  // Empty if unknown.
  Health health = Health::kUp;
  Membership membership = Membership::kActive;
  std::optional<NodeFacts> facts;  // Nullopt unless the node has answered.
  uint64_t keys = 0;
  uint64_t leaders = 0;
  uint64_t replicas = 0;

  bool reachable() const { return health < Health::kSilent; }
};

struct ReplicaRow {
  enum class State : uint8_t { kLeader, kFollower, kUnknown, kJoining, kLoading, kDown };

  size_t node = 0;  // An index into Status::nodes, like all nodes below.
  State state = State::kDown;
  std::optional<uint64_t> lag;  // In log entries.
};

struct PartitionRow {
  enum class State : uint8_t { kOk, kUnderReplicated, kNoLeader };

  State state = State::kOk;
  bool has_slots = true;
  std::optional<size_t> leader;
  uint64_t term = 0;
  std::optional<ReplicaFacts> newest;  // The replica that has applied the most.
  std::vector<ReplicaRow> replicas;
};

struct Status {
  uint64_t now_ms = 0;
  bool clustered = false;
  bool formed = true;
  bool awaits_features = false;  // Its cluster lacks some of release 0.4.0.
  bool has_majority = true;
  bool is_cache = false;
  bool heals_with_misses = false;
  uint64_t flushed_ms = 0;  // The last flush in the audit trail, or 0.
  ClusterFacts cluster;
  size_t self = 0;
  std::vector<NodeRow> nodes;  // Ordered by name.
  std::vector<PartitionRow> partitions;
  uint64_t keys = 0;  // Each key counts once, here and below.
  uint64_t data_bytes = 0;
  StandbyState standby = StandbyState::kNever;  // On the replica that has applied the most.
  uint64_t standby_until_ms = 0;

  uint64_t standby_lag_ms() const { return now_ms - std::min(now_ms, standby_until_ms); }
};

// `reports` are those of the nodes that have answered. It leaves `now_ms`, `is_cache` and
// `flushed_ms` unset.
Status StatusOf(const Topology& topology, ClusterFacts cluster,
                std::map<raft::NodeId, NodeFacts> reports);

enum class Severity : uint8_t { kInfo, kWarning, kCritical };

struct Finding {
  std::string_view code;
  Severity severity = Severity::kInfo;
  std::string text;  // One sentence, like the remedy.
  std::string remedy;
  std::vector<size_t> nodes = {};
  std::vector<uint32_t> partitions = {};
};

// The worst finding comes first, and a cause comes before its effects of the same severity.
std::vector<Finding> FindingsOf(const Status& status);
// The first of kCommonSettings on which the nodes differ.
std::optional<Finding> FindDifferentSetting(const Status& status);
// What docs/operate/production.md asks for and the cluster lacks. It does not affect the verdict.
std::vector<Finding> ChecklistOf(const Status& status);
// One sentence: that all is well, or the first finding with its remedy.
std::string SummaryOf(const Status& status, const std::vector<Finding>& findings);

}  // namespace server::overview
