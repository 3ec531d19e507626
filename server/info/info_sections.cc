// The sections of INFO. They have every field that tools for Redis 7.4 read. A field for a feature
// that does not exist here has the value that Redis shows while the feature is idle.
#include <link.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <span>

#include "base/clock.h"
#include "server/call/replies.h"
#include "server/commands/modules.h"
#include "server/info/info_parts.h"
#include "server/info/memory_use.h"
#include "server/platform/config/version.h"
#include "server/platform/io/service_manager.h"
#include "server/shard/shard.h"

namespace server {
namespace {

struct IdleField {
  std::string_view name;
  std::string_view value = "0";
};

// Nothing is forked, and no log is rewritten: BGREWRITEAOF takes a checkpoint, as BGSAVE does.
constexpr IdleField kIdleForks[] = {
    {"current_cow_peak"},        {"current_cow_size"},          {"current_cow_size_age"},
    {"module_fork_in_progress"}, {"module_fork_last_cow_size"}, {"rdb_last_cow_size"},
    {"aof_last_cow_size"},
};
constexpr IdleField kIdleRewrite[] = {
    {"aof_rewrite_in_progress"},           {"aof_rewrite_scheduled"},
    {"aof_last_rewrite_time_sec", "-1"},   {"aof_current_rewrite_time_sec", "-1"},
    {"aof_last_bgrewrite_status", "ok"},   {"aof_rewrites"},
    {"aof_rewrites_consecutive_failures"},
};
// MIGRATE caches no connection, RESTORE validates while it reads, no timer resizes buffers, and
// there are no separate I/O threads.
constexpr IdleField kIdleStats[] = {
    {"slave_expires_tracked_keys"}, {"latest_fork_usec"},         {"total_forks"},
    {"migrate_cached_sockets"},     {"unexpected_error_replies"}, {"dump_payload_sanitizations"},
    {"reply_buffer_shrinks"},       {"reply_buffer_expands"},
};

void Add(InfoSection& section, std::span<const IdleField> fields) {
  for (const IdleField& field : fields) section.Add(field.name, field.value);
}

std::string Percent(uint64_t part, uint64_t whole) {
  return TwoDecimals(whole == 0 ? 0 : 100 * static_cast<double>(part) / static_cast<double>(whole));
}

std::string Kilobytes(uint64_t bytes) { return TwoDecimals(static_cast<double>(bytes) / 1024); }

std::string SecondsText(uint64_t microseconds) {
  char text[32];
  std::snprintf(text, sizeof text, "%llu.%06llu",
                static_cast<unsigned long long>(microseconds / 1'000'000),
                static_cast<unsigned long long>(microseconds % 1'000'000));
  return text;
}

uint64_t Microseconds(const timeval& time) {
  return static_cast<uint64_t>(time.tv_sec) * 1'000'000 + static_cast<uint64_t>(time.tv_usec);
}

// Returns the first bytes of the linker's build id, or zeros if there is none.
std::string BuildId() {
  std::string id;
  const auto visit = [](dl_phdr_info* object, size_t, void* found) {
    for (int i = 0; i < object->dlpi_phnum; ++i) {
      const ElfW(Phdr)& header = object->dlpi_phdr[i];
      if (header.p_type != PT_NOTE) continue;
      const auto* at = reinterpret_cast<const char*>(object->dlpi_addr + header.p_vaddr);
      const char* const end = at + header.p_memsz;
      while (at + sizeof(ElfW(Nhdr)) <= end) {
        ElfW(Nhdr) note;
        std::memcpy(&note, at, sizeof note);
        const auto padded = [](size_t size) { return (size + 3) & ~size_t{3}; };
        const char* const name = at + sizeof note;
        const char* const value = name + padded(note.n_namesz);
        const bool is_gnu = note.n_namesz == 4 && std::memcmp(name, "GNU", 4) == 0;
        if (is_gnu && note.n_type == NT_GNU_BUILD_ID) {
          constexpr size_t kBytes = 8;
          for (size_t byte = 0; byte < std::min<size_t>(note.n_descsz, kBytes); ++byte) {
            char digits[3];
            std::snprintf(digits, sizeof digits, "%02x", static_cast<unsigned char>(value[byte]));
            *static_cast<std::string*>(found) += digits;
          }
          return 1;
        }
        at = value + padded(note.n_descsz);
      }
    }
    return 1;  // The first object is the program itself.
  };
  dl_iterate_phdr(visit, &id);
  return id.empty() ? "0000000000000000" : id;
}

std::string DescribePeer(const PeerStatus& peer) {
  return "id=" + peer.name + ",addr=" + peer.host + ":" + std::to_string(peer.bus_port) +
         ",state=" + std::string(StateWordOf(peer)) + ",phi=" + TwoDecimals(peer.phi) +
         ",silent_ms=" + std::to_string(peer.silent_ms) +
         ",suspicions=" + std::to_string(peer.suspicions) +
         ",link=" + (peer.link_up ? "up" : "down") +
         ",breaker=" + std::string(WordOf(peer.breaker)) +
         ",breaker_opened=" + std::to_string(peer.breaker_opened);
}

size_t CountTrackedPrefixes(const InfoParts& parts) {
  std::set<std::string_view> prefixes;
  for (const ShardInfo& shard : parts.shards)
    prefixes.insert(shard.tracked_prefixes.begin(), shard.tracked_prefixes.end());
  return prefixes.size();
}

size_t CountWatchedKeys(const InfoParts& parts) {
  std::set<size_t> keys;
  for (const ShardInfo& shard : parts.shards)
    keys.insert(shard.watched_keys.begin(), shard.watched_keys.end());
  return keys.size();
}

uint64_t CommandMicros(const InfoParts& parts) {
  uint64_t ns = 0;
  for (const ShardInfo& shard : parts.shards) {
    for (const CommandStat& stat : shard.command_stats) ns += stat.times.sum_ns();
  }
  return ns / 1000;
}

// The numbers are those that Redis gives the kinds of its listeners.
void AddListeners(const Settings& settings, InfoSection& section) {
  std::string binds;
  for (const std::string& address : settings.bind) binds += ",bind=" + address;
  if (settings.port != 0)
    section.Add("listener0", "name=tcp" + binds + ",port=" + std::to_string(settings.port));
  if (!settings.unixsocket.empty())
    section.Add("listener1", "name=unix,bind=" + settings.unixsocket);
  if (settings.tls_port != 0)
    section.Add("listener2", "name=tls" + binds + ",port=" + std::to_string(settings.tls_port));
}

void AddEventLoops(const InfoParts& parts, InfoSection& section) {
  const StatsSampler::Values& sampled = parts.home.sampled;
  section.Add("eventloop_cycles", parts.Sum(&ShardInfo::iterations));
  section.Add("eventloop_duration_sum", parts.Sum(&ShardInfo::cpu_micros));
  section.Add("eventloop_duration_cmd_sum", CommandMicros(parts));
  section.Add("instantaneous_eventloop_cycles_per_sec", sampled.iterations_per_second);
  section.Add("instantaneous_eventloop_duration_usec",
              sampled.cpu_micros_per_second / std::max<uint64_t>(sampled.iterations_per_second, 1));
}

void AddReplicaReads(const InfoParts& parts, InfoSection& section) {
  TransactionStatus status;
  for (const ShardInfo& shard : parts.shards) status.Add(shard.transactions);
  section.Add("replica_reads", status.counts.replica_reads);
  section.Add("replica_reads_missed", status.counts.missed_replica_reads);
}

BackgroundUsage BackgroundUsageOf(const InfoParts& parts) {
  BackgroundUsage all;
  for (const ShardInfo& shard : parts.shards) {
    for (size_t i = 0; i < all.task_ns.size(); ++i) all.task_ns[i] += shard.background.task_ns[i];
    all.slices += shard.background.slices;
    all.longest_slice_ns = std::max(all.longest_slice_ns, shard.background.longest_slice_ns);
  }
  return all;
}

void AddBackground(const BackgroundUsage& usage, InfoSection& section) {
  for (size_t i = 0; i < usage.task_ns.size(); ++i) {
    const std::string name(kBackgroundPolicies[i].name);
    section.Add("background_" + name + "_usec", usage.task_ns[i] / 1000);
  }
  section.Add("background_slices", usage.slices);
  section.Add("background_longest_slice_usec", usage.longest_slice_ns / 1000);
}

void AddDenials(const NodeCounters& counters, InfoSection& section) {
  using acl::Denied;
  for (const auto& [name, reason] : {std::pair{"auth", Denied::kAuth},
                                     {"cmd", Denied::kCommand},
                                     {"key", Denied::kKey},
                                     {"channel", Denied::kChannel}}) {
    section.Add(std::string("acl_access_denied_") + name,
                counters.denials[static_cast<size_t>(reason)].load());
  }
}

}  // namespace

std::string ServerSection(const InfoParts& parts) {
  const Settings& settings = parts.caller.settings();
  const int64_t now_s = base::ReadUnixSeconds();
  static const std::string kBuildId = BuildId();
  std::error_code ignored;
  utsname system{};
  uname(&system);
  InfoSection section("Server");
  section.Add("redis_version", commands::kCompatibleRedisVersion);
  section.Add("redis_git_sha1", "00000000");
  section.Add("redis_git_dirty", 0);
  section.Add("redis_build_id", kBuildId);
  section.Add("redis_mode", parts.sees_cluster() ? "cluster" : "standalone");
  section.Add("loomcache_version", kVersion);
  section.Add("os", std::string(system.sysname) + " " + system.release + " " + system.machine);
  section.Add("arch_bits", 64);
  section.Add("monotonic_clock", "POSIX clock_gettime");
  section.Add("multiplexing_api", "epoll");
  section.Add("atomicvar_api", "atomic-builtin");
  section.Add("gcc_version", __VERSION__);
  section.Add("process_id", getpid());
  section.Add("process_supervised", IsSupervised(settings) ? "systemd" : "no");
  section.Add("run_id", parts.node.id);
  section.Add("tcp_port", parts.client.redis_cluster && settings.redis_cluster_port != 0
                              ? settings.redis_cluster_port
                              : settings.port);
  section.Add("server_time_usec", parts.caller.services().wall_ms() * 1000);
  section.Add("uptime_in_seconds", parts.node.uptime_s);
  section.Add("uptime_in_days", parts.node.uptime_s / 86400);
  section.Add("hz", settings.hz);
  section.Add("configured_hz", settings.hz);
  section.Add("lru_clock", now_s & 0xffffff);
  section.Add("executable", std::filesystem::read_symlink("/proc/self/exe", ignored).string());
  section.Add("config_file", parts.node.config_file);
  section.Add("io_threads_active", parts.caller.group().Sum(&ShardStats::io_threads) != 0 ? 1 : 0);
  section.Add("availability_zone", settings.node_zone);
  AddListeners(settings, section);
  section.Add("io_uring_active", parts.caller.clients().uses_io_uring() ? 1 : 0);
  section.Add("threads", settings.threads);
  return section.text();
}

std::string ClientsSection(const InfoParts& parts) {
  InfoSection section("Clients");
  section.Add("connected_clients", parts.Sum(&ShardInfo::connections));
  section.Add("cluster_connections", parts.Sum(&ShardInfo::peer_links));
  section.Add("maxclients", parts.caller.group().shared().clients.count_max());
  section.Add("client_recent_max_input_buffer", parts.Max(&ShardInfo::largest_input_bytes));
  section.Add("client_recent_max_output_buffer", parts.Max(&ShardInfo::largest_output_bytes));
  section.Add("blocked_clients", parts.Sum(&ShardInfo::blocked_clients));
  section.Add("tracking_clients", parts.Sum(&ShardInfo::tracking_clients));
  section.Add("pubsub_clients", parts.Sum(&ShardInfo::pubsub_clients));
  section.Add("watching_clients", parts.Sum(&ShardInfo::watching_clients));
  section.Add("clients_in_timeout_table", parts.Sum(&ShardInfo::blocked_with_timeout));
  section.Add("total_watched_keys", CountWatchedKeys(parts));
  section.Add("total_blocking_keys", parts.Sum(&ShardInfo::blocking_keys));
  section.Add("total_blocking_keys_on_nokey", parts.Sum(&ShardInfo::blocking_group_keys));
  section.Add("forwarded_watches", parts.Sum(&ShardInfo::forwarded_watches));
  return section.text();
}

std::string PersistenceSection(const InfoParts& parts) {
  const int64_t now_s = base::ReadUnixSeconds();
  const SaveStatus& saves = parts.node.saves;
  const bool loading = parts.caller.state().loading();
  InfoSection section("Persistence");
  section.Add("loading", loading ? 1 : 0);
  section.Add("async_loading", 0);
  const std::string shortage = parts.caller.state().counters.shortages.FirstCause();
  if (!shortage.empty()) section.Add("loading_blocked_by", shortage);
  const LoadStatus& load = parts.home.replication.load;
  if (load.running) {
    const auto elapsed_s = static_cast<uint64_t>(std::max<int64_t>(now_s - load.began_s, 0));
    const uint64_t left = load.total_bytes - std::min(load.total_bytes, load.bytes);
    section.Add("loading_start_time", load.began_s);
    section.Add("loading_total_bytes", load.total_bytes);
    section.Add("loading_loaded_bytes", load.bytes);
    section.Add("loading_loaded_perc", Percent(load.bytes, load.total_bytes));
    section.Add("loading_eta_seconds", load.bytes == 0 ? 1 : elapsed_s * left / load.bytes);
    section.Add("loading_loaded_keys", load.keys);
  } else if (loading) {
    const uint64_t loaded = parts.Sum(&ShardInfo::loaded_keys);
    const uint64_t left =
        parts.Sum(&ShardInfo::keys_to_load) - std::min(parts.Sum(&ShardInfo::keys_to_load), loaded);
    const auto elapsed_s = static_cast<uint64_t>(parts.node.uptime_s);
    section.Add("loading_start_time", parts.node.started_s);
    section.Add("loading_loaded_perc", Percent(loaded, parts.Sum(&ShardInfo::keys_to_load)));
    section.Add("loading_eta_seconds", loaded == 0 ? 1 : elapsed_s * left / loaded);
    section.Add("loading_loaded_keys", loaded);
    section.Add("loading_total_keys", parts.Sum(&ShardInfo::keys_to_load));
  }
  Add(section, kIdleForks);
  const bool writes_file = saves.total_keys != 0;
  const uint64_t saved = writes_file ? saves.written_keys : parts.Sum(&ShardInfo::saved_keys);
  const uint64_t to_save = writes_file ? saves.total_keys : parts.Sum(&ShardInfo::keys_to_save);
  section.Add("current_fork_perc", Percent(saved, to_save));
  section.Add("current_save_keys_processed", saved);
  section.Add("current_save_keys_total", to_save);
  section.Add("rdb_changes_since_last_save", parts.Sum(&ShardInfo::keys_changed));
  section.Add("rdb_bgsave_in_progress", saves.running ? 1 : 0);
  section.Add("bgsave_in_progress", saves.running ? 1 : 0);
  section.Add("rdb_last_save_time", saves.last_s);
  section.Add("rdb_last_bgsave_status",
              parts.Sum(&ShardInfo::checkpoint_failed) == 0 && !saves.file_failed ? "ok" : "err");
  section.Add("rdb_last_bgsave_time_sec", saves.last_took_s);
  section.Add("rdb_current_bgsave_time_sec", saves.began_s == 0 ? -1 : now_s - saves.began_s);
  section.Add("rdb_saves", saves.count);
  section.Add("rdb_last_load_keys_expired", load.expired_keys);
  section.Add("rdb_last_load_keys_loaded",
              load.began_s != 0 ? load.keys : parts.Sum(&ShardInfo::loaded_keys));
  section.Add("aof_enabled", parts.caller.settings().appendonly ? 1 : 0);
  Add(section, kIdleRewrite);
  section.Add("aof_last_write_status", parts.Sum(&ShardInfo::log_full) == 0 ? "ok" : "err");
  if (parts.caller.settings().appendonly) {
    section.Add("aof_current_size", parts.Sum(&ShardInfo::log_bytes));
    section.Add("aof_base_size", parts.Sum(&ShardInfo::log_base_bytes));
    section.Add("aof_pending_rewrite", 0);
    // Pending writes are in the log's batches, which are submitted at the end of this iteration.
    section.Add("aof_buffer_length", 0);
    section.Add("aof_pending_bio_fsync", parts.Sum(&ShardInfo::log_syncs));
    section.Add("aof_delayed_fsync", 0);  // Writes continue during a sync.
  }
  section.Add("checkpoints", parts.Sum(&ShardInfo::checkpoints));
  section.Add("checkpoint_failures", parts.Sum(&ShardInfo::checkpoint_failures));
  section.Add("log_writes", parts.Sum(&ShardInfo::log_writes));
  return section.text();
}

std::string StatsSection(const InfoParts& parts) {
  const SharedState& shared = parts.caller.group().shared();
  const StatsSampler::Values& sampled = parts.home.sampled;
  const BackgroundUsage background = BackgroundUsageOf(parts);
  InfoSection section("Stats");
  section.Add("total_connections_received", parts.Sum(&ShardInfo::connections_received));
  section.Add("total_commands_processed", parts.Sum(&ShardInfo::commands));
  section.Add("instantaneous_ops_per_sec", sampled.commands_per_second);
  section.Add("total_net_input_bytes", parts.Sum(&ShardInfo::input_bytes));
  section.Add("total_net_output_bytes", parts.Sum(&ShardInfo::output_bytes));
  section.Add("total_net_repl_input_bytes", parts.Sum(&ShardInfo::peer_input_bytes));
  section.Add("total_net_repl_output_bytes", parts.Sum(&ShardInfo::peer_output_bytes));
  section.Add("instantaneous_input_kbps", Kilobytes(sampled.input_per_second));
  section.Add("instantaneous_output_kbps", Kilobytes(sampled.output_per_second));
  section.Add("instantaneous_input_repl_kbps", Kilobytes(sampled.peer_input_per_second));
  section.Add("instantaneous_output_repl_kbps", Kilobytes(sampled.peer_output_per_second));
  section.Add("rejected_connections", parts.Sum(&ShardInfo::connections_rejected));
  const ReplicationStatus::Syncs& syncs = parts.home.replication.syncs;
  section.Add("sync_full", syncs.full);
  section.Add("sync_partial_ok", syncs.partial);
  section.Add("sync_partial_err", syncs.partial_refused);
  section.Add("expired_subkeys", parts.Sum(&ShardInfo::expired_fields));
  section.Add("expired_keys", parts.Sum(&ShardInfo::expired_keys));
  section.Add("expired_stale_perc",
              Percent(parts.Sum(&ShardInfo::stale_keys), parts.Sum(&ShardInfo::expiring_keys)));
  section.Add("expired_time_cap_reached_count", parts.Sum(&ShardInfo::expiry_cut_short));
  section.Add("expire_cycle_cpu_milliseconds",
              background.ns_of(BackgroundTask::kExpiry) / 1'000'000);
  section.Add("evicted_keys", parts.Sum(&ShardInfo::evicted_keys));
  section.Add("evicted_clients", parts.Sum(&ShardInfo::evicted_clients));
  section.Add("evicted_scripts", shared.scripts.library.evictions());
  section.Add("total_eviction_exceeded_time", sampled.over_memory_total_ms);
  section.Add("current_eviction_exceeded_time", sampled.over_memory_ms);
  section.Add("keyspace_hits", parts.Sum(&ShardInfo::keyspace_hits));
  section.Add("keyspace_misses", parts.Sum(&ShardInfo::keyspace_misses));
  section.Add("pubsub_channels", shared.subscribers.size(ChannelKind::kPlain));
  section.Add("pubsub_patterns", shared.subscribers.size(ChannelKind::kPattern));
  section.Add("pubsubshard_channels", shared.subscribers.size(ChannelKind::kSharded));
  section.Add("tracking_total_keys", parts.Sum(&ShardInfo::tracking_keys));
  section.Add("tracking_total_items", parts.Sum(&ShardInfo::tracking_items));
  section.Add("tracking_total_prefixes", CountTrackedPrefixes(parts));
  Add(section, kIdleStats);
  AddDefragStats(parts, section);
  section.Add("total_error_replies", parts.Sum(&ShardInfo::errors));
  section.Add("total_reads_processed", parts.Sum(&ShardInfo::reads));
  section.Add("total_writes_processed", parts.Sum(&ShardInfo::writes));
  section.Add("client_query_buffer_limit_disconnections", parts.Sum(&ShardInfo::closed_for_input));
  section.Add("client_output_buffer_limit_disconnections",
              parts.Sum(&ShardInfo::closed_for_output));
  AddEventLoops(parts, section);
  AddDenials(shared.counters, section);
  section.Add("keyspace_forwarded_hits", parts.Sum(&ShardInfo::forwarded_hits));
  AddReplicaReads(parts, section);
  section.Add("total_moved_replies", parts.Sum(&ShardInfo::moved));
  section.Add("io_threaded_reads_processed", parts.Sum(&ShardInfo::lent_reads));
  section.Add("io_threaded_writes_processed", parts.Sum(&ShardInfo::lent_writes));
  section.Add("io_threads_in_use", parts.Sum(&ShardInfo::io_threads));
  section.Add("io_threads_busy_ms", parts.Sum(&ShardInfo::io_threads_busy_ms));
  section.Add("eventloop_busy_ms", parts.Sum(&ShardInfo::loop_busy_ms));
  section.Add("total_commands_sent_to_master", parts.Sum(&ShardInfo::sent_to_master));
  AddBackground(background, section);
  return section.text();
}

std::string ThreadsSection(const InfoParts& parts) {
  InfoSection section("Threads");
  for (size_t number = 0; const ShardInfo& shard : parts.shards) {
    section.Add("io_thread_" + std::to_string(number++),
                "clients=" + std::to_string(shard.connections) + ",reads=" +
                    std::to_string(shard.reads) + ",writes=" + std::to_string(shard.writes));
  }
  return section.text();
}

std::string CpuSection(const InfoParts& parts) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  InfoSection section("CPU");
  section.Add("used_cpu_sys", SecondsText(Microseconds(usage.ru_stime)));
  section.Add("used_cpu_user", SecondsText(Microseconds(usage.ru_utime)));
  section.Add("used_cpu_sys_children", SecondsText(0));
  section.Add("used_cpu_user_children", SecondsText(0));
  section.Add("used_cpu_sys_main_thread",
              SecondsText(Microseconds(parts.home.thread_usage.ru_stime)));
  section.Add("used_cpu_user_main_thread",
              SecondsText(Microseconds(parts.home.thread_usage.ru_utime)));
  return section.text();
}

std::string ModulesSection(const InfoParts& /*parts*/) {
  InfoSection section("Modules");
  for (const Family* family : commands::OneFamilyOfEachModule()) {
    section.Add("module", "name=" + std::string(family->module) +
                              ",ver=" + std::to_string(family->module_version) +
                              ",api=1,filters=0,usedby=[],using=[],options=[]");
  }
  return section.text();
}

std::string ClusterSection(const InfoParts& parts) {
  InfoSection section("Cluster");
  section.Add("cluster_enabled", parts.sees_cluster() ? 1 : 0);
  if (const Topology& topology = *parts.caller.state().topology; topology.cluster_enabled)
    section.Add("cluster_protocol_version", topology.protocol_version);
  if (parts.home.rebalance) section.AddLines(RebalanceLines(*parts.home.rebalance));
  section.Add("verify_passes", parts.Sum(&ShardInfo::verify_passes));
  section.Add("verify_ranges_checked", parts.Sum(&ShardInfo::verify_ranges));
  section.Add("verify_mismatches", parts.Sum(&ShardInfo::verify_mismatches));
  section.Add("verify_silent_replicas", parts.Sum(&ShardInfo::verify_silent));
  return section.text();
}

std::string HealthSection(const InfoParts& parts) {
  if (!parts.caller.settings().cluster_enabled) return {};
  const std::vector<PeerStatus>& peers = parts.home.peers;
  InfoSection section("Health");
  section.Add("peers", peers.size());
  section.Add("peers_suspected", std::ranges::count_if(peers, &PeerStatus::suspected));
  for (size_t i = 0; i < peers.size(); ++i)
    section.Add("peer" + std::to_string(i), DescribePeer(peers[i]));
  return section.text();
}

std::string TransactionsSection(const InfoParts& parts) {
  if (parts.caller.state().partitions() == 1) return {};
  TransactionStatus status;
  for (const ShardInfo& shard : parts.shards) status.Add(shard.transactions);
  InfoSection section("Transactions");
  section.Add("transactions_enabled", parts.caller.state().topology->formed ? 1 : 0);
  section.Add("transactions_committed", status.counts.committed);
  section.Add("transactions_retried", status.counts.retried);
  section.Add("transactions_uncertain", status.counts.uncertain);
  section.Add("transactions_recovered", status.counts.recovered);
  section.Add("transactions_combined_runs", status.counts.combined_runs);
  section.Add("transactions_grouped_calls", status.counts.grouped_calls);
  section.Add("transactions_one_round_commits", status.counts.one_round_commits);
  section.Add("transactions_unlocked_reads", status.counts.unlocked_reads);
  section.Add("transactions_rechecked_reads", status.counts.rechecked_reads);
  section.Add("transactions_locking_reads", status.counts.locking_reads);
  section.Add("transactions_locking", status.locks.holders);
  section.Add("transactions_prepared", status.locks.prepared);
  section.Add("transactions_oldest_lock_ms", status.locks.oldest_ms);
  return section.text();
}

}  // namespace server
