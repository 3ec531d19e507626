// The dependencies and settings of a PartitionHost.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "server/partition/execution/partition_state.h"
#include "server/partition/replica/executor.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/node_limits.h"
#include "server/partition/replica/value_readers.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/eviction.h"
#include "storage/wal/shared_log.h"

namespace server {

struct HostEnvironment {
  HostOwner& owner;
  Executor& executor;               // Writes and loads checkpoints.
  storage::CheckpointStore* store;  // Null: runs without files.
  storage::SharedLog* log;          // Null: runs without files.
  raft::Transport& transport;
  NodeLimits* limits = nullptr;     // Null: only the bounds of one partition apply.
  ValueReaders* readers = nullptr;  // Null: reading a cold value blocks.
  // Sends an encoded TierMessage to the partition's replica on the node of `to`. Null: no peers.
  std::function<void(raft::NodeId to, const std::string& message)> send_to_tier = nullptr;
  // The same for a KeysMessage. Null: a deposed leader rebuilds its keyspace instead.
  std::function<void(raft::NodeId to, const std::string& message)> send_keys = nullptr;
  Executor* spool_executor = nullptr;  // Null: held entries stay in memory. See LogSpool.
  // Whether the process defragments with all its effort, because it is short of memory.
  std::function<bool()> closes_holes = [] { return false; };
};

struct HostOptions {
  PartitionOptions partition;
  raft::Configuration initial = {};  // Members of a group that has no history yet.
  storage::SharedLog::Recovered recovered = {};
  // Treats the whole checkpoint and log as committed, and replaces their configuration with
  // `initial`. A restart before OnRecreated must set it again.
  bool recreated = false;
  // This much log growth triggers a checkpoint. 0: never.
  uint64_t checkpoint_log_bytes = 256 << 20;
  uint64_t kept_log_bytes = 16 << 20;  // Log kept below a checkpoint for slow followers.
  // Limits the log on disk that is held for followers receiving a snapshot. It counts all of the
  // shard's segments from the hold on. A partition with value files may hold twice its size.
  uint64_t held_log_bytes_max = 1 << 30;
  size_t snapshot_chunk_bytes = 256 << 10;
  size_t slot_slice_bytes = 128 << 10;  // See SlotCopier::Options.
  int64_t election_wait_ms = 1000;      // cluster-election-wait
  size_t waiting_commands_max = 100'000;
  size_t waiting_bytes_max = 64 << 20;
  std::string spool_path = {};
  // The store has this checkpoint from the node's previous replica. The new one begins empty.
  std::optional<raft::SnapshotInfo> kept = {};
};

// The settings that may change at run time.
struct HostLiveOptions {
  int64_t election_wait_ms = 1000;
  uint64_t checkpoint_log_bytes = 256 << 20;
  // Limits the span of the shard's log that this partition's entries pin, however few they are. 0:
  // no limit.
  uint64_t segment_bytes_max = 0;
  bool reads_by_round = false;
  storage::Thresholds thresholds;
  storage::EvictionPolicy eviction;
  size_t evictions_at_once = 0;
  size_t waiting_bytes_max = 64 << 20;
};

}  // namespace server
