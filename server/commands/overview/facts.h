// What one node knows for OVERVIEW, as plain values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_codec.h"
#include "raft/core/types.h"
#include "server/api/definition_set.h"
#include "server/api/healing_status.h"

namespace server::overview {

std::string Pack(const auto& value) { return base::EncodeFields<base::Varints>(value); }

template <typename Value>
std::optional<Value> Unpack(std::string_view bytes) {
  return base::DecodeKnownFields<Value, base::Varints>(bytes);
}

struct ReplicaFacts {
  uint64_t partition = 0;
  bool loaded = false;
  bool voter = false;
  uint64_t applied = 0;  // A log index.
  uint64_t keys = 0;
  uint64_t bytes = 0;

  static auto Fields(auto& self) {
    return std::tie(self.partition, self.loaded, self.voter, self.applied, self.keys, self.bytes);
  }
};

// Work that a node has yet to finish. See ProgressWatch.
struct PendingTask {
  enum Kind : uint64_t { kReplication, kCheckpoint, kControlElection, kRebalancing, kIndexing };

  uint64_t kind = kReplication;
  uint64_t partition = 0;
  uint64_t progress = 0;  // Any number that changes when the work advances.
  uint64_t idle_ms = 0;   // How long `progress` has stayed the same.

  static auto Fields(auto& self) { return std::tie(self.kind, self.partition, self.idle_ms); }
};

inline constexpr std::string_view kTaskWords[] = {"replication", "checkpoint", "control-election",
                                                  "rebalancing", "indexing"};

// All nodes should have the same values. Nodes exchange them by position, so only append.
inline constexpr std::string_view kCommonSettings[] = {
    "profile",   "maxmemory-policy",    "appendonly",    "heal-with-misses",
    "databases", "election-timeout-ms", "cluster-secret"};

// See BusyWatch. The percentages are of the last kSampleMs.
struct BusyFacts {
  uint64_t loop_percent = 0;  // Of the busiest event loop.
  uint64_t io_threads = 0;
  uint64_t io_threads_percent = 0;  // Their mean.
  bool loop_limits = false;
  bool io_threads_limit = false;

  static auto Fields(auto& self) {
    return std::tie(self.loop_percent, self.io_threads, self.io_threads_percent, self.loop_limits,
                    self.io_threads_limit);
  }
};

// A node's report on itself. A limit, port or time of 0 means that there is none.
struct NodeFacts {
  std::string version;
  uint64_t http_port = 0;
  uint64_t uptime_s = 0;
  bool loading = false;
  bool stopping = false;
  uint64_t memory_bytes = 0;  // Resident.
  uint64_t data_bytes = 0;
  uint64_t data_limit_bytes = 0;
  bool evicts = false;
  uint64_t disk_free_bytes = 0;
  uint64_t disk_bytes = 0;
  uint64_t clients = 0;
  uint64_t clients_max = 0;
  uint64_t commands_per_second = 0;
  bool log_failing = false;
  bool save_failing = false;
  bool replicas_differ = false;
  bool master_link_down = false;
  uint64_t oldest_lock_ms = 0;
  uint64_t certificate_expires_s = 0;
  std::vector<ReplicaFacts> replicas;
  uint64_t memory_limit_bytes = 0;
  std::string why_unready;  // Empty if /readyz passes.
  std::vector<PendingTask> tasks;
  bool data_does_not_fit = false;
  uint64_t unreadable_keys = 0;
  std::string tiering;               // The setting.
  uint64_t tiering_limit_bytes = 0;  // For live values.
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t disk_hits = 0;
  std::vector<std::string> common_settings;  // The values of kCommonSettings.
  bool lacks_password = false;
  uint64_t time_ms = 0;
  bool master_service_failing = false;
  BusyFacts busy;
  uint64_t standby_state = 0;  // A StandbyState.
  uint64_t standby_until_ms = 0;

  static auto Fields(auto& self) {
    return std::tie(
        self.version, self.http_port, self.uptime_s, self.loading, self.stopping, self.memory_bytes,
        self.data_bytes, self.data_limit_bytes, self.evicts, self.disk_free_bytes, self.disk_bytes,
        self.clients, self.clients_max, self.commands_per_second, self.log_failing,
        self.save_failing, self.replicas_differ, self.master_link_down, self.oldest_lock_ms,
        self.certificate_expires_s, self.replicas, self.memory_limit_bytes, self.why_unready,
        self.tasks, self.data_does_not_fit, self.unreadable_keys, self.tiering,
        self.tiering_limit_bytes, self.hits, self.misses, self.disk_hits, self.common_settings,
        self.lacks_password, self.time_ms, base::kMayEnd, self.master_service_failing, self.busy,
        self.standby_state, self.standby_until_ms);
  }
};

// The shared definition of the last backup. It holds a packed Backup.
inline constexpr std::string_view kBackupDefinition = "backup/last";

struct Backup {
  uint64_t time_ms = 0;
  uint64_t bytes = 0;

  static auto Fields(auto& self) { return std::tie(self.time_ms, self.bytes); }
};

// The shared definition that CHANGES STORED sets to a packed list of ContinuousBackup.
inline constexpr std::string_view kContinuousBackupsDefinition = "backup/continuous";

struct ContinuousBackup {
  std::string name;
  uint64_t until_ms = 0;  // The newest moment that it can restore.

  static auto Fields(auto& self) { return std::tie(self.name, self.until_ms); }
};

inline std::vector<ContinuousBackup> ContinuousBackupsIn(const DefinitionSet& definitions) {
  const Definition* const definition = definitions.Find(kContinuousBackupsDefinition);
  if (definition == nullptr) return {};
  return Unpack<std::vector<ContinuousBackup>>(definition->bytes)
      .value_or(std::vector<ContinuousBackup>());
}

// The shared definition that OVERVIEW ACKNOWLEDGE sets to a packed ClusterFacts::newest_loss.
inline constexpr std::string_view kAcknowledgedDefinition = "loss/acknowledged";

// The partitions with a loss of data that no operator has acknowledged.
struct Losses {
  std::vector<uint32_t> emptied;
  std::vector<uint32_t> recovered;  // They continue from a replica that may lack writes.
  std::vector<uint32_t> tolerated;  // The settings allow for their loss, as those of a cache do.
};

enum class Membership : uint8_t { kActive, kDraining, kDrained, kLeaving, kDead };

// What the registry and the definitions say, beyond the Topology.
struct ClusterFacts {
  std::string own_id;
  uint32_t replication_factor = 1;
  uint32_t partitions_wanted = 1;
  bool partitions_auto = false;
  std::map<raft::NodeId, Membership> members;  // Only DescribeCluster tells kDrained.
  HealingStatus healing;
  uint64_t replicas_to_move = 0;
  uint64_t replicas_to_drop = 0;
  std::set<uint32_t> moving;  // The partitions whose members are changing.
  uint64_t slot_moves = 0;
  std::string waiting;  // Why no wanted slot move is running.
  std::optional<Backup> backup;
  std::vector<ContinuousBackup> continuous_backups;
  bool peers_unprotected = false;  // See PeerAccess::IsUnprotected.
  Losses losses;
  uint64_t newest_loss = 0;  // A revision of the registry.

  bool rebalancing() const {
    return replicas_to_move + replicas_to_drop + slot_moves != 0 || !moving.empty();
  }
};

inline constexpr uint64_t kSampleMs = 5000;
inline constexpr size_t kSamplesMax = 720;

// The activity of one interval of kSampleMs, and the gauges at its end.
struct Sample {
  uint64_t time_ms = 0;  // The end, a multiple of kSampleMs.
  uint64_t nodes = 0;
  uint64_t commands = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t evictions = 0;
  uint64_t memory_bytes = 0;
  uint64_t data_bytes = 0;
  uint64_t data_limit_bytes = 0;
  uint64_t clients = 0;
  std::vector<uint64_t> latencies;  // The counts of a Histogram; missing buckets are 0.

  static auto Fields(auto& self) {
    return std::tie(self.time_ms, self.nodes, self.commands, self.hits, self.misses, self.evictions,
                    self.memory_bytes, self.data_bytes, self.data_limit_bytes, self.clients,
                    self.latencies);
  }
};

inline constexpr size_t kEventsMax = 1000;

struct Event {
  uint64_t time_ms = 0;
  std::string kind;
  bool warning = false;
  std::string text;
  std::string node;  // A name, or empty.

  static auto Fields(auto& self) {
    return std::tie(self.time_ms, self.kind, self.warning, self.text, self.node);
  }
};

struct NodeEventList {
  uint64_t started_ms = 0;
  std::vector<Event> events;  // Newest first.

  static auto Fields(auto& self) { return std::tie(self.started_ms, self.events); }
};

}  // namespace server::overview
