// What a seed draws before a run begins: the cluster, its disks and network, the workload, and
// which faults come.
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

// What the caller fixes; the seed draws the rest.
struct PlanLimits {
  size_t nodes_min = 3;
  size_t nodes_max = 9;
  FaultSet faults = FaultSet::All();  // Those that may come.
  bool quiet = false;                 // No client and no fault: for measuring.
  Time duration = 0;                  // Of clients and faults; 0: drawn.
  bool checks_leaders = false;        // Liveness is checked as well.
};

struct Plan {
  uint64_t seed = 1;

  size_t nodes = 3;
  uint32_t partitions = 8;
  uint32_t replicas = 3;  // Of each partition.
  uint32_t logs = 1;      // Of each node.
  uint64_t election_timeout_ms = 500;
  uint64_t heartbeat_interval_ms = 50;
  bool reads_by_round = false;
  storage::SyncMode sync_mode = storage::SyncMode::kAlways;
  uint64_t segment_bytes = 128 << 10;
  uint64_t checkpoint_log_bytes = 0;
  uint64_t kept_log_bytes = 0;
  uint64_t held_log_bytes = 1 << 30;  // For followers that take a snapshot.
  size_t snapshot_chunk_bytes = 256 << 10;
  size_t window_bytes = 32 << 20;  // Of entries in memory, for followers that are behind.
  size_t append_bytes = 1 << 20;   // Of entries in one message.
  Time disk_min = 100;             // One write and sync takes between these.
  Time disk_max = 3000;
  Network::Quality network;

  size_t clients = 4;
  Time think_max = 100 * kMillisecond;
  Time burst_every = 0;  // All clients are at work at the same times; 0: all the time.
  Time patience_min = 200 * kMillisecond;
  Time patience_max = 5 * kSecond;
  size_t objects = 12;  // Of each kind: registers, counters, lists, sets, banks.
  // How clients are. Who stays with a node that answers sees what a deposed leader says; who goes
  // elsewhere meanwhile makes that stale.
  uint64_t readers_percent = 0;    // Of clients: they only read.
  uint64_t wanderers_percent = 0;  // Of clients: they ask anybody now and then.

  Time duration = 30 * kSecond;  // Clients work and faults come.
  FaultSet faults;               // That come in this run.
  Time fault_pause_max = 2 * kSecond;
  bool checks_leaders = false;
  std::vector<uint64_t> damaged;  // Nodes whose disks may lose or change what they hold.

  std::string Text() const;
};

Plan Draw(uint64_t seed, const PlanLimits& limits);

}  // namespace sim
