#include "server/info/shard_info.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "server/commands/keys/whole_keyspace.h"
#include "server/platform/io/process_memory.h"
#include "server/scripting/engine.h"
#include "server/shard/gather_reports.h"
#include "server/shard/shard.h"

namespace server {
namespace {

void CopyCounters(const ShardStats& stats, ShardInfo& info) {
  info.connections = stats.connections.get();
  info.connections_received = stats.connections_received.get();
  info.connections_rejected = stats.connections_rejected.get();
  info.commands = stats.commands.get();
  info.input_bytes = stats.input_bytes.get();
  info.output_bytes = stats.output_bytes.get();
  info.reads = stats.reads.get();
  info.writes = stats.writes.get();
  info.peer_input_bytes = stats.peer_input_bytes.get();
  info.peer_output_bytes = stats.peer_output_bytes.get();
  info.errors = stats.errors.get();
  info.expired_keys = stats.expired_keys.get();
  info.evicted_keys = stats.evicted_keys.get();
  info.evicted_clients = stats.evicted_clients.get();
  info.expiry_cut_short = stats.expiry_cut_short.get();
  info.keyspace_hits = stats.keyspace_hits.get();
  info.keyspace_misses = stats.keyspace_misses.get();
  info.forwarded_hits = stats.forwarded_hits.get();
  info.moved = stats.moved.get();
  info.lent_reads = stats.lent_reads.get();
  info.lent_writes = stats.lent_writes.get();
  info.loop_busy_ms = stats.loop_busy_ms.get();
  info.io_threads_busy_ms = stats.io_threads_busy_ms.get();
  info.io_threads = stats.io_threads.get();
  info.sent_to_master = stats.sent_to_master.get();
  info.log_writes = stats.log_writes.get();
  info.checkpoints = stats.checkpoints.get();
  info.checkpoint_failures = stats.checkpoint_failures.get();
  info.verify_passes = stats.verify_passes.get();
  info.verify_ranges = stats.verify_ranges.get();
  info.verify_mismatches = stats.verify_mismatches.get();
  info.verify_silent = stats.verify_silent.get();
  info.expired_fields = stats.expired_fields.get();
  info.closed_for_input = stats.closed_for_input.get();
  info.closed_for_output = stats.closed_for_output.get();
  info.iterations = stats.iterations.get();
  info.cpu_micros = stats.cpu_micros.get();
}

void CountClient(const Session& session, ShardInfo& info) {
  info.largest_input_bytes = std::max(info.largest_input_bytes, session.activity().input_bytes);
  info.largest_output_bytes = std::max(info.largest_output_bytes, session.activity().output_bytes);
  if (session.tracking.tracker) {
    ++info.tracking_clients;
    const std::vector<std::string>& prefixes = session.tracking.tracker->prefixes;
    info.tracked_prefixes.insert(prefixes.begin(), prefixes.end());
  }
  const bool waits = session.key_wait && session.key_wait->counts_at_session;
  if (waits || session.activity().postponed) ++info.blocked_clients;
  if (waits && session.key_wait->has_timeout) ++info.blocked_with_timeout;
  if (session.subscriptions.any()) ++info.pubsub_clients;
  if (!session.multi.watched.empty()) ++info.watching_clients;
  for (const WatchedKey& key : session.multi.watched)
    info.watched_keys.push_back(std::hash<std::string>()(key.key) +
                                static_cast<size_t>(key.database));
}

void CountPartition(PartitionHost& host, const ShardState& state, bool led_keys_only,
                    ShardInfo& info) {
  const BlockedCalls::Counts blocked = host.deferred().CountBlocked();
  info.blocked_clients += blocked.clients;
  info.blocked_with_timeout += blocked.with_timeout;
  info.blocking_keys += blocked.keys;
  info.blocking_group_keys += blocked.group_keys;
  info.forwarded_watches += host.partition().watches().remote().size();
  if (!HasSlots(host)) return;
  const Partition& partition = host.partition();
  ++info.hosted;
  info.leading += partition.serving() ? 1 : 0;
  info.checkpoint_failed += host.checkpoints().failed() ? 1 : 0;
  info.keys_changed += partition.keyspace().changes();
  info.loaded_keys += host.loader().loaded_keys();
  info.keys_to_load += host.loader().keys_to_load();
  const CheckpointSaver::Progress progress = host.checkpoints().progress();
  info.saved_keys += progress.keys;
  info.keys_to_save += progress.total;
  // As with DBSIZE, the sum over the nodes of a cluster counts each key once.
  if (state.clustered() && led_keys_only && !partition.serving()) return;
  const storage::Keyspace& keyspace = partition.keyspace();
  info.databases[host.id()] = commands::DescribeDatabases(keyspace, state.time.wall_ms);
  for (const int index : keyspace.databases_in_use())
    info.expiring_keys += keyspace.database(index).expiring_size();
}

MemoryReport DescribeMemory(Shard& shard) {
  MemoryReport report;
  for (const auto& host : shard.hosts().all()) {
    const storage::Keyspace& keyspace = host->keyspace();
    report.keyspace_bytes += keyspace.memory_bytes();
    for (const int index : keyspace.databases_in_use()) {
      const storage::Database& database = keyspace.database(index);
      if (database.size() == 0 || !HasSlots(*host)) continue;
      MemoryReport::DatabaseTables& sum = report.databases[index];
      sum.keys += database.Visible().keys;
      // Both tables are of one kind, so divide their bytes by their numbers of entries.
      const uint64_t expires = database.table_bytes() * database.expiring_size() /
                               (database.size() + database.expiring_size());
      sum.expires_bytes += expires;
      sum.main_bytes += database.table_bytes() - expires;
    }
  }
  shard.clients().ForEach([&](const Session& session) {
    ++report.clients;
    report.client_bytes += session.activity().input_bytes + session.activity().output_bytes;
  });
  return report;
}

MemoryReport TotalMemory(const std::vector<MemoryReport>& parts, const StatsSampler& sampler) {
  const AllocatorMemory allocator = ReadAllocatorMemory();
  MemoryReport sum;
  sum.allocated = allocator.allocated;
  sum.active = allocator.active;
  sum.mapped = allocator.resident;
  sum.resident = ResidentBytes();
  sum.allocator = AllocatorName();
  sum.startup_allocated = sampler.startup_allocated();
  sum.peak_allocated = std::max(sampler.peak_allocated(), sum.allocated);
  for (const MemoryReport& part : parts) {
    sum.keyspace_bytes += part.keyspace_bytes;
    sum.clients += part.clients;
    sum.client_bytes += part.client_bytes;
    for (const auto& [index, tables] : part.databases) {
      sum.databases[index].keys += tables.keys;
      sum.databases[index].main_bytes += tables.main_bytes;
      sum.databases[index].expires_bytes += tables.expires_bytes;
    }
  }
  return sum;
}

}  // namespace

void TransactionStatus::Add(const TransactionStatus& other) {
  counts.committed += other.counts.committed;
  counts.retried += other.counts.retried;
  counts.uncertain += other.counts.uncertain;
  counts.recovered += other.counts.recovered;
  counts.combined_runs += other.counts.combined_runs;
  counts.one_round_commits += other.counts.one_round_commits;
  counts.grouped_calls += other.counts.grouped_calls;
  counts.unlocked_reads += other.counts.unlocked_reads;
  counts.rechecked_reads += other.counts.rechecked_reads;
  counts.locking_reads += other.counts.locking_reads;
  counts.replica_reads += other.counts.replica_reads;
  counts.missed_replica_reads += other.counts.missed_replica_reads;
  locks.holders += other.locks.holders;
  locks.prepared += other.locks.prepared;
  locks.oldest_ms = std::max(locks.oldest_ms, other.locks.oldest_ms);
}

TransactionStatus TransactionStatusOf(Shard& shard) {
  TransactionStatus status{shard.coordinator().counts(), {}};
  for (const auto& host : shard.hosts().all())
    host->deferred().participant().AddCountsTo(status.locks);
  return status;
}

ShardInfo InfoOf(Shard& shard, bool led_keys_only) {
  shard.health().PublishStats();  // The counters must include the client's last command.
  ShardInfo info;
  CopyCounters(shard.stats(), info);
  shard.clients().ForEach([&info](ClientSession& session) {
    CountClient(session, info);
    session.SettleUsage();
  });
  const TrackedKeys& tracked = shard.tracking().keys();
  info.tracking_keys = tracked.keys();
  info.tracking_items = tracked.items();
  for (const auto& host : shard.hosts().all())
    CountPartition(*host, shard.state(), led_keys_only, info);
  info.stale_keys = static_cast<uint64_t>(shard.maintenance().expiry().stale_share() *
                                          static_cast<double>(info.expiring_keys));
  info.background = shard.loop().background().usage();
  info.transactions = TransactionStatusOf(shard);
  for (const auto& [id, wait] : shard.coordinator().waits()) {
    info.blocked_clients += wait->blocked() ? 1 : 0;
    info.blocked_with_timeout += wait->blocked() && wait->has_timeout() ? 1 : 0;
  }
  info.log_full = shard.log().full() ? 1 : 0;
  info.log_syncs = shard.log().writer().syncs() ? 1 : 0;
  info.log_bytes = shard.log().bytes();
  info.log_base_bytes = shard.log().base_bytes();
  for (const LinkStatus& link : shard.peers().Status()) {
    ++info.peer_links;
    info.peer_queued_bytes += link.queued_bytes;
  }
  if (const scripting::Engine* engine = shard.scripts().started_engine()) {
    info.script_lua_bytes = engine->memory_bytes();
    info.function_lua_bytes = engine->functions().memory_bytes();
  }
  const Observations& observations = shard.command_stats().observations();
  for (const auto& stat : observations.command_times.all()) info.command_stats.push_back(*stat);
  info.error_counts = observations.errors;
  return info;
}

void GatherMemory(Shard& caller, const StatsSampler& sampler,
                  std::function<void(const MemoryReport&)> done) {
  GatherReports<MemoryReport>(
      caller, DescribeMemory,
      [&sampler, done = std::move(done)](const std::vector<MemoryReport>& parts) {
        done(TotalMemory(parts, sampler));
      });
}

}  // namespace server
