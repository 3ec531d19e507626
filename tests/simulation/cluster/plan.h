// The parameters that a seed determines before a run: cluster, disks, network, workload and faults.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/wal/shared_log.h"
#include "tests/simulation/cluster/event_queue.h"
#include "tests/simulation/cluster/fault_kind.h"
#include "tests/simulation/cluster/network.h"

namespace sim {

// The parameters that the caller fixes. The seed determines the rest.
struct PlanLimits {
  size_t nodes_min = 3;
  size_t nodes_max = 9;
  FaultSet faults = FaultSet::All();   // The allowed faults.
  bool quiet = false;                  // No client and no fault: for measuring.
  Time duration = 0;                   // How long clients and faults run. 0: random.
  bool checks_leaders = false;         // Liveness is checked as well.
  bool checks_order = false;           // See Plan.
  uint64_t transactions_percent = 25;  // Of the runs; see Plan::transaction_clients.
  uint64_t moves_percent = 25;         // Of the runs; see Plan::moves_slots.
};

struct Plan {
  static constexpr uint32_t kGroupsMax = 32;

  uint64_t seed = 1;

  size_t nodes = 3;
  uint32_t partitions = 8;  // At the start.
  uint32_t replicas = 3;    // Per partition.
  uint32_t logs = 1;        // Per node.
  uint32_t shards = 1;      // Per node. They divide its clients and partitions.
  uint64_t election_timeout_ms = 500;
  uint64_t heartbeat_interval_ms = 50;
  bool reads_by_round = false;
  bool logged = true;  // appendonly
  storage::SyncMode sync_mode = storage::SyncMode::kAlways;
  uint64_t segment_bytes = 128 << 10;
  uint64_t checkpoint_log_bytes = 0;
  uint64_t kept_log_bytes = 0;
  uint64_t held_log_bytes = 1 << 30;  // For followers that take a snapshot.
  size_t snapshot_chunk_bytes = 256 << 10;
  size_t window_bytes = 32 << 20;       // Entries kept in memory for lagging followers.
  size_t log_memory_bytes = 256 << 20;  // wal-memory-size
  size_t catch_up_bytes = 4 << 20;
  size_t append_bytes = 1 << 20;  // Limits the entries in one message.
  Time disk_min = 100;            // The range of durations for one write and sync.
  Time disk_max = 3000;
  Network::Quality network;

  // An operator keeps changing the number of partitions and the replication factor.
  bool moves_slots = false;
  uint32_t partitions_max = 8;
  Time request_pause_max = 2 * kSecond;
  size_t slot_slice_bytes = 128 << 10;

  size_t clients = 4;
  // More clients, for transactions across partitions. If there are any, all nodes forward.
  size_t transaction_clients = 0;
  // With transactions: clients also send pipelines across partitions, whose order is checked.
  bool checks_order = false;
  Time think_max = 100 * kMillisecond;
  Time burst_every = 0;  // The period of synchronized client bursts. 0: continuous load.
  Time timeout_min = 200 * kMillisecond;
  Time timeout_max = 5 * kSecond;
  size_t objects = 12;  // Per kind: registers, counters, lists, sets, banks.
  // Client behaviour. Clients that stay with one node read from a deposed leader, while clients
  // that switch nodes make its data stale.
  uint64_t readers_percent = 0;    // Clients that only read.
  uint64_t wanderers_percent = 0;  // Clients that sometimes pick a random node.

  Time duration = 30 * kSecond;  // How long clients and faults run.
  FaultSet faults;
  Time fault_pause_max = 2 * kSecond;
  bool checks_leaders = false;
  std::vector<uint64_t> damaged;  // Nodes whose disks may lose or change what they hold.

  // No partition has this id or a higher one.
  uint32_t groups_max() const { return moves_slots ? kGroupsMax : partitions; }
  std::string Text() const;
};

Plan Draw(uint64_t seed, const PlanLimits& limits);

}  // namespace sim
