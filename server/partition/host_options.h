// The dependencies and settings of a PartitionHost.
#pragma once

#include <cstdint>

#include "server/partition/executor.h"
#include "server/partition/host_owner.h"
#include "server/partition/partition_state.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/eviction.h"
#include "storage/wal/shared_log.h"

namespace server {

struct HostEnvironment {
  HostOwner& owner;
  Executor& executor;               // Checkpoints, loading.
  storage::CheckpointStore* store;  // Null: runs without files.
  storage::SharedLog* log;          // Null: runs without files.
  raft::Transport& transport;
};

struct HostOptions {
  PartitionOptions partition;
  raft::Configuration initial;  // Members of a group that has no history yet.
  storage::SharedLog::Recovered recovered;
  // All that its checkpoint and log hold counts as committed, and `initial` is its group now,
  // whatever they say. Until OnRecreated a restart has to ask for this again.
  bool recreated = false;
  uint64_t checkpoint_log_bytes =
      256 << 20;                       // Log since the last checkpoint that asks for one; 0: never.
  uint64_t kept_log_bytes = 16 << 20;  // Log kept below a checkpoint for slow followers.
  // How long the log may become for those that take a snapshot: all that the shard's segments
  // hold from there on, or without files what this partition has in memory.
  uint64_t held_log_bytes_max = 1 << 30;
  size_t snapshot_chunk_bytes = 256 << 10;
  int64_t election_wait_ms = 1000;  // cluster-election-wait
  size_t waiting_commands_max = 100'000;
  size_t waiting_bytes_max = 64 << 20;
};

// What may change while it runs.
struct HostLiveOptions {
  int64_t election_wait_ms = 1000;
  uint64_t checkpoint_log_bytes = 256 << 20;
  // Over so much of the shard's log this partition's part may stretch, however little that is: it
  // keeps the segments in between. 0: over any.
  uint64_t segment_bytes_max = 0;
  bool reads_by_round = false;
  storage::Thresholds thresholds;
  storage::EvictionPolicy eviction;
  size_t evictions_at_once = 0;
};

}  // namespace server
