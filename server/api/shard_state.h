// A shard's view of its node: immutable snapshots, the clocks, and conditions that affect every
// command. Only the shard's thread reads and writes it.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/hybrid_clock.h"
#include "base/memory_budget.h"
#include "server/api/audit_trail.h"
#include "server/api/busy_scripts.h"
#include "server/api/cursors.h"
#include "server/api/definition_set.h"
#include "server/api/migration_holds.h"
#include "server/api/shortages.h"
#include "server/api/shown_maps.h"
#include "server/api/stopped_indexes.h"
#include "server/api/topology.h"
#include "server/api/user_usages.h"
#include "server/call/command_names.h"
#include "server/call/protocol_version.h"
#include "server/partition/execution/iteration_time.h"
#include "server/partition/execution/standby_record.h"
#include "server/platform/acl/users.h"
#include "server/scripting/run.h"

namespace server {

struct Settings;

// Counters and other thread-safe state that all shards of a node share.
struct NodeCounters {
  std::atomic<int> partitions_loading = 0;  // Commands get LOADING until it is zero.
  std::atomic<int> monitors = 0;            // Clients that have sent MONITOR, and peers with some.
  std::atomic<int> shards_full = 0;  // Those that lead a partition that is full and evicts nothing.
  std::array<std::atomic<uint64_t>, 3> command_log_ids = {};  // By LogKind.
  std::array<std::atomic<uint64_t>, 5> denials = {};          // By acl::Denied.
  std::atomic<bool> master_link_up = false;                   // With `replicaof`.
  // From the StandbyRecord of this node's first replica, if it has one.
  std::atomic<StandbyState> standby_state = StandbyState::kNever;
  std::atomic<base::Stamp> standby_until = 0;
  // While memory is short, one half-read request may grow. Several could wait for each other.
  std::atomic<bool> request_has_priority = false;
  std::atomic<uint64_t> upload_turn_ends_ms = 0;  // See Upload::TakeTurn.
  std::atomic<int> message_backlogs = 0;          // Shards and mailboxes for which publishers wait.
  std::atomic<int> invalidation_backlogs = 0;     // Those for which all writers wait.
  BusyScripts scripts;                            // In a cluster.
  SharedDefinitions definitions;
  Cursors cursors;
  StoppedIndexes stopped_indexes;
  Shortages shortages;
  MapsOfClients maps_of_clients;
  AuditTrail audit;
  base::HybridClock clock;
  UserUsages usages;
};

// CLIENT PAUSE
struct PauseState {
  int64_t until_ms = 0;  // Monotonic; 0 if clients are not paused.
  bool writes_only = false;
  bool is_internal = false;  // No CLIENT PAUSE has asked for it.

  bool active() const { return until_ms != 0; }
  // If two pauses overlap, the later end and the stricter mode apply. An inactive one ends both.
  PauseState With(const PauseState& next) const {
    if (!active() || !next.active()) return next;
    return {std::max(until_ms, next.until_ms), writes_only && next.writes_only,
            is_internal && next.is_internal};
  }
};

struct ShardState {
  NodeCounters& counters;
  const CommandNames& command_names;
  std::shared_ptr<const Settings> settings;
  TopologyPtr topology;
  acl::UsersPtr users;
  uint32_t index = 0;
  size_t shards = 1;
  discovery::PartitionMap partition_map{1};  // A copy of the topology's, at a fixed address.
  uint64_t topology_count = 0;               // The topologies that have been replaced.
  // On the home shard: the term in which SENTINEL FAILOVER deposed this node. 0 once it leads
  // again.
  raft::Term deposed_in = 0;
  std::vector<uint64_t> led_until = {};  // By partition: that count after this node last led it.
  ShownMapPtr shown_map = {};            // Of `topology`. Null until a cluster has formed.
  IterationTime time = {};
  uint64_t monotonic_ns = 0;  // Read together with `time`.
  PauseState pause = {};
  MigrationHolds migrations = {};
  // cluster-require-full-coverage is on, and a partition has lacked a leader for too long.
  bool cluster_is_down = false;
  bool log_memory_full = false;  // See NodeLimits::slows_clients.
  // Set while a script has occupied this thread for longer than busy-reply-threshold.
  std::optional<scripting::Kind> busy_with = {};
  base::BudgetRef memory;  // The process's.

  bool loading() const { return counters.partitions_loading.load(std::memory_order_relaxed) != 0; }
  bool pauses_clients() const { return pause.active() || !migrations.empty(); }
  bool monitored() const { return counters.monitors.load(std::memory_order_relaxed) != 0; }
  bool clustered() const { return topology->cluster_enabled; }
  uint32_t partitions() const { return partition_map.partitions(); }
  // Whether connections belong on shard 0, because most commands would cross to that thread.
  bool ServesOnHomeShard() const;
  ConnectionMap MapOfNewConnection() const {
    return {shown_map && shown_map->has_all_leaders ? shown_map : nullptr, topology_count};
  }
  // Null if the partition is unknown.
  const PartitionPlacement* PlacementOf(uint32_t partition) const;
  bool Leads(uint32_t partition) const;
  // Empty while the leader's address is unknown. `encrypted` selects its TLS port.
  std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const;
};

inline bool Speaks040(const ShardState& state) {
  return state.clustered() && state.topology->protocol_version <= kProtocolOf040;
}

}  // namespace server
