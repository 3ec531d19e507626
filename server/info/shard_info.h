// One shard's contribution to INFO, as plain values that can leave its thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/api/memory_report.h"
#include "server/commands/observing/observations.h"
#include "server/info/stats_sampler.h"
#include "server/partition/participant/participant.h"
#include "server/shard/background_scheduler.h"
#include "server/transaction/coordinator/spanning_transaction.h"

namespace server {

class Shard;

// The figures about transactions across partitions, for INFO and /metrics.
struct TransactionStatus {
  TransactionCounts counts;
  LockCounts locks;

  void Add(const TransactionStatus& other);
};

TransactionStatus TransactionStatusOf(Shard& shard);  // Call it on the shard's thread.

struct ShardInfo {
  // Copies of ShardStats.
  uint64_t connections = 0;
  uint64_t connections_received = 0;
  uint64_t connections_rejected = 0;
  uint64_t commands = 0;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  uint64_t reads = 0;
  uint64_t writes = 0;
  uint64_t peer_input_bytes = 0;
  uint64_t peer_output_bytes = 0;
  uint64_t errors = 0;
  uint64_t expired_keys = 0;
  uint64_t evicted_keys = 0;
  uint64_t evicted_clients = 0;
  uint64_t expiry_cut_short = 0;
  uint64_t keyspace_hits = 0;
  uint64_t keyspace_misses = 0;
  uint64_t forwarded_hits = 0;
  uint64_t moved = 0;
  uint64_t lent_reads = 0;
  uint64_t lent_writes = 0;
  uint64_t loop_busy_ms = 0;
  uint64_t io_threads_busy_ms = 0;
  uint64_t io_threads = 0;
  uint64_t sent_to_master = 0;
  uint64_t log_writes = 0;
  uint64_t checkpoints = 0;
  uint64_t checkpoint_failures = 0;
  uint64_t verify_passes = 0;
  uint64_t verify_ranges = 0;
  uint64_t verify_mismatches = 0;
  uint64_t verify_silent = 0;
  uint64_t expired_fields = 0;
  uint64_t closed_for_input = 0;
  uint64_t closed_for_output = 0;
  uint64_t iterations = 0;
  uint64_t cpu_micros = 0;

  // Clients.
  uint64_t blocked_clients = 0;
  uint64_t forwarded_watches = 0;
  uint64_t blocked_with_timeout = 0;
  uint64_t largest_input_bytes = 0;
  uint64_t largest_output_bytes = 0;
  uint64_t blocking_keys = 0;
  uint64_t blocking_group_keys = 0;
  uint64_t pubsub_clients = 0;
  uint64_t watching_clients = 0;
  std::vector<size_t> watched_keys;  // Hashes, which may repeat.
  uint64_t tracking_clients = 0;
  uint64_t tracking_keys = 0;
  uint64_t tracking_items = 0;
  std::set<std::string> tracked_prefixes;  // CLIENT TRACKING BCAST

  // Numbers of partitions.
  uint64_t hosted = 0;
  uint64_t leading = 0;
  uint64_t checkpoint_failed = 0;

  // Keys.
  uint64_t keys_changed = 0;
  uint64_t loaded_keys = 0;
  uint64_t keys_to_load = 0;
  uint64_t saved_keys = 0;
  uint64_t keys_to_save = 0;
  uint64_t expiring_keys = 0;
  uint64_t stale_keys = 0;  // An estimate of the expired keys that are not deleted yet.
  std::map<uint32_t, std::string> databases;  // commands::DescribeDatabases, by partition.

  // The log. The first two are 0 or 1.
  uint64_t log_full = 0;
  uint64_t log_syncs = 0;
  uint64_t log_bytes = 0;
  uint64_t log_base_bytes = 0;

  uint64_t peer_links = 0;
  uint64_t peer_queued_bytes = 0;
  uint64_t script_lua_bytes = 0;
  uint64_t function_lua_bytes = 0;
  std::vector<CommandStat> command_stats;
  ErrorCounts error_counts;
  TransactionStatus transactions;
  BackgroundUsage background;
};

ShardInfo InfoOf(Shard& shard, bool led_keys_only);  // Call it on the shard's thread.

// The memory use of the process, for INFO and MEMORY. Asks every shard. `done` runs on the thread
// of `caller`.
void GatherMemory(Shard& caller, const StatsSampler& sampler,
                  std::function<void(const MemoryReport&)> done);

}  // namespace server
