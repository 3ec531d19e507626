// INFO: the sections that have a field for whatever tools of Redis 7.0 read. What does not exist
// here has the value that Redis shows while its counterpart is idle.
#include <link.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <span>

#include "server/admin/info_parts.h"
#include "server/admin/info_section.h"
#include "server/commands/standalone/roles.h"
#include "server/config/version.h"
#include "server/io/service_manager.h"

namespace server {
namespace {

constexpr std::string_view kRedisVersion =
    "7.0.15";  // What clients read; the commands and replies are its.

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
// Followers have no stream of their own to fall behind in. MIGRATE keeps no connection, RESTORE
// checks what it reads while it does, buffers are not resized by a timer, and clients' sockets are
// served by the threads that run their commands.
constexpr IdleField kIdleStats[] = {
    {"sync_full"},
    {"sync_partial_ok"},
    {"sync_partial_err"},
    {"slave_expires_tracked_keys"},
    {"latest_fork_usec"},
    {"total_forks"},
    {"migrate_cached_sockets"},
    {"active_defrag_hits"},
    {"active_defrag_misses"},
    {"active_defrag_key_hits"},
    {"active_defrag_key_misses"},
    {"total_active_defrag_time"},
    {"current_active_defrag_time"},
    {"unexpected_error_replies"},
    {"dump_payload_sanitizations"},
    {"io_threaded_reads_processed"},
    {"io_threaded_writes_processed"},
    {"reply_buffer_shrinks"},
    {"reply_buffer_expands"},
};
constexpr IdleField kIdleReplication[] = {
    {"master_failover_state", "no-failover"},
    {"master_replid2", "0000000000000000000000000000000000000000"},
    {"second_repl_offset", "-1"},
    {"repl_backlog_active"},
    {"repl_backlog_size"},
    {"repl_backlog_first_byte_offset"},
    {"repl_backlog_histlen"},
};

void Add(InfoSection& section, std::span<const IdleField> fields) {
  for (const IdleField& field : fields) section.Add(field.name, field.value);
}

std::string Percent(uint64_t part, uint64_t whole) {
  return TwoPlaces(whole == 0 ? 0 : 100 * static_cast<double>(part) / static_cast<double>(whole));
}

std::string Kilobytes(uint64_t bytes) { return TwoPlaces(static_cast<double>(bytes) / 1024); }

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

// The first bytes of what the linker has put into the program to tell builds apart; zeros if it has
// not.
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

}  // namespace

// What the home shard alone knows, as lines "name=value".
std::string Node::DescribeForInfo() const {
  std::string out;
  const auto add = [&out](std::string_view name, uint64_t value) {
    out += std::string(name) + "=" + std::to_string(value) + "\n";
  };
  add("commands_per_second", command_rate_.per_second());
  add("input_per_second", input_rate_.per_second());
  add("output_per_second", output_rate_.per_second());
  add("peer_input_per_second", peer_input_rate_.per_second());
  add("peer_output_per_second", peer_output_rate_.per_second());
  const uint64_t over_memory_ms = over_memory_since_ms_ == 0 ? 0 : now_ms_ - over_memory_since_ms_;
  add("over_memory_ms", over_memory_ms);
  add("over_memory_total_ms", over_memory_ms_ + over_memory_ms);
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  add("home_cpu_sys", Microseconds(usage.ru_stime));
  add("home_cpu_user", Microseconds(usage.ru_utime));
  return out;
}

std::string Node::ServerSection(Shard& asker) const {
  const Settings& settings = asker.settings();
  const int64_t now_s = std::time(nullptr);
  static const std::string kBuildId = BuildId();
  std::error_code ignored;
  utsname system{};
  uname(&system);
  InfoSection section("Server");
  section.Add("redis_version", kRedisVersion);
  section.Add("redis_git_sha1", "00000000");
  section.Add("redis_git_dirty", 0);
  section.Add("redis_build_id", kBuildId);
  section.Add("redis_mode", settings.appears_as_cluster() ? "cluster" : "standalone");
  section.Add("loomcache_version", kVersion);
  section.Add("os", std::string(system.sysname) + " " + system.release + " " + system.machine);
  section.Add("arch_bits", 64);
  section.Add("monotonic_clock", "POSIX clock_gettime");
  section.Add("multiplexing_api", "epoll");
  section.Add("atomicvar_api", "atomic-builtin");
  section.Add("gcc_version", __VERSION__);
  section.Add("process_id", getpid());
  section.Add("process_supervised", IsSupervised(settings) ? "systemd" : "no");
  section.Add("run_id", node_id_);
  section.Add("tcp_port", settings.port);
  section.Add("server_time_usec", asker.services().wall_ms() * 1000);
  section.Add("uptime_in_seconds", now_s - started_s_);
  section.Add("uptime_in_days", (now_s - started_s_) / 86400);
  section.Add("hz", settings.hz);
  section.Add("configured_hz", settings.hz);
  section.Add("lru_clock", now_s & 0xffffff);
  section.Add("executable", std::filesystem::read_symlink("/proc/self/exe", ignored).string());
  section.Add("config_file", config_.file());
  section.Add("io_threads_active", 0);
  section.Add("threads", settings.threads);
  return section.text();
}

std::string Node::ClientsSection(const InfoParts& parts) const {
  InfoSection section("Clients");
  section.Add("connected_clients", parts.sum("clients"));
  section.Add("cluster_connections", parts.sum("peer_links"));
  section.Add("maxclients", clients_max());
  section.Add("client_recent_max_input_buffer", parts.largest_input_bytes);
  section.Add("client_recent_max_output_buffer", parts.largest_output_bytes);
  section.Add("blocked_clients", parts.sum("blocked_clients"));
  section.Add("tracking_clients", parts.sum("tracking_clients"));
  section.Add("clients_in_timeout_table", parts.sum("blocked_with_timeout"));
  return section.text();
}

std::string Node::PersistenceSection(Shard& asker, const InfoParts& parts) const {
  const int64_t now_s = std::time(nullptr);
  const int64_t checkpoint_began_s = checkpoint_began_s_;
  InfoSection section("Persistence");
  section.Add("loading", loading() ? 1 : 0);
  section.Add("async_loading", 0);
  if (loading()) {
    const uint64_t loaded = parts.sum("loaded");
    const uint64_t left = parts.sum("to_load") - std::min(parts.sum("to_load"), loaded);
    const auto elapsed_s = static_cast<uint64_t>(now_s - started_s_);
    section.Add("loading_start_time", started_s_);
    section.Add("loading_loaded_perc", Percent(loaded, parts.sum("to_load")));
    section.Add("loading_eta_seconds", loaded == 0 ? 1 : elapsed_s * left / loaded);
    section.Add("loading_loaded_keys", loaded);
    section.Add("loading_total_keys", parts.sum("to_load"));
  }
  Add(section, kIdleForks);
  section.Add("current_fork_perc", Percent(parts.sum("saved_keys"), parts.sum("keys_to_save")));
  section.Add("current_save_keys_processed", parts.sum("saved_keys"));
  section.Add("current_save_keys_total", parts.sum("keys_to_save"));
  section.Add("rdb_changes_since_last_save", parts.sum("changed"));
  section.Add("rdb_bgsave_in_progress", checkpoint_running() ? 1 : 0);
  section.Add("bgsave_in_progress", checkpoint_running() ? 1 : 0);
  section.Add("rdb_last_save_time", last_checkpoint_s());
  section.Add("rdb_last_bgsave_status", parts.sum("checkpoint_failed") == 0 ? "ok" : "err");
  section.Add("rdb_last_bgsave_time_sec", last_checkpoint_took_s_.load());
  section.Add("rdb_current_bgsave_time_sec",
              checkpoint_began_s == 0 ? -1 : now_s - checkpoint_began_s);
  section.Add("rdb_saves", parts.sum("checkpoints"));
  section.Add("rdb_last_load_keys_expired", 0);  // That comes later, by the log.
  section.Add("rdb_last_load_keys_loaded", parts.sum("loaded"));
  section.Add("aof_enabled", asker.settings().appendonly ? 1 : 0);
  Add(section, kIdleRewrite);
  section.Add("aof_last_write_status", parts.sum("log_full") == 0 ? "ok" : "err");
  if (asker.settings().appendonly) {
    section.Add("aof_current_size", parts.sum("log_size"));
    section.Add("aof_base_size", parts.sum("log_size_before"));
    section.Add("aof_pending_rewrite", 0);
    // What waits for the disk is in the log's own batches, and leaves with the present iteration.
    section.Add("aof_buffer_length", 0);
    section.Add("aof_pending_bio_fsync", parts.sum("log_syncs"));
    section.Add("aof_delayed_fsync", 0);  // Writes go on beside a sync.
  }
  section.Add("checkpoint_failures", parts.sum("checkpoint_failures"));
  section.Add("log_writes", parts.sum("log_writes"));
  return section.text();
}

std::string Node::StatsSection(const InfoParts& parts) const {
  InfoSection section("Stats");
  section.Add("total_connections_received", parts.sum("received"));
  section.Add("total_commands_processed", parts.sum("commands"));
  section.Add("instantaneous_ops_per_sec", parts.sum("commands_per_second"));
  section.Add("total_net_input_bytes", parts.sum("input"));
  section.Add("total_net_output_bytes", parts.sum("output"));
  section.Add("total_net_repl_input_bytes", parts.sum("peer_input"));
  section.Add("total_net_repl_output_bytes", parts.sum("peer_output"));
  section.Add("instantaneous_input_kbps", Kilobytes(parts.sum("input_per_second")));
  section.Add("instantaneous_output_kbps", Kilobytes(parts.sum("output_per_second")));
  section.Add("instantaneous_input_repl_kbps", Kilobytes(parts.sum("peer_input_per_second")));
  section.Add("instantaneous_output_repl_kbps", Kilobytes(parts.sum("peer_output_per_second")));
  section.Add("rejected_connections", parts.sum("rejected"));
  section.Add("expired_keys", parts.sum("expired"));
  section.Add("expired_stale_perc", Percent(parts.sum("stale"), parts.sum("expiring")));
  section.Add("expired_time_cap_reached_count", parts.sum("expiry_cut_short"));
  section.Add("expire_cycle_cpu_milliseconds", parts.sum("expiry_ms"));
  section.Add("evicted_keys", parts.sum("evicted"));
  section.Add("evicted_clients", parts.sum("evicted_clients"));
  section.Add("total_eviction_exceeded_time", parts.sum("over_memory_total_ms"));
  section.Add("current_eviction_exceeded_time", parts.sum("over_memory_ms"));
  section.Add("keyspace_hits", parts.sum("hits"));
  section.Add("keyspace_misses", parts.sum("misses"));
  section.Add("pubsub_channels", shards_.shared().subscribers.size(ChannelKind::kPlain));
  section.Add("pubsub_patterns", shards_.shared().subscribers.size(ChannelKind::kPattern));
  section.Add("pubsubshard_channels", shards_.shared().subscribers.size(ChannelKind::kSharded));
  section.Add("tracking_total_keys", parts.sum("tracking_keys"));
  section.Add("tracking_total_items", parts.sum("tracking_items"));
  section.Add("tracking_total_prefixes", parts.tracked_prefixes.size());
  Add(section, kIdleStats);
  section.Add("total_error_replies", parts.sum("errors"));
  section.Add("total_reads_processed", parts.sum("reads"));
  section.Add("total_writes_processed", parts.sum("writes"));
  section.Add("total_moved_replies", parts.sum("moved"));
  return section.text();
}

std::string Node::ReplicationSection(Shard& asker, const InfoParts& parts) const {
  InfoSection section("Replication");
  if (standalone()) {
    for (const auto& [name, value] :
         commands::RoleFields(commands::ReplicaSetFor(asker.services(), parts.client))) {
      section.Add(name, value);
    }
  } else {
    section.Add("role", "master");
    section.Add("connected_slaves", 0);
    section.Add("master_replid", node_id_);
    section.Add("master_repl_offset", 0);
  }
  Add(section, kIdleReplication);
  section.Add("partitions_hosted", parts.sum("hosted"));
  section.Add("partitions_leading", parts.sum("leading"));
  return section.text();
}

std::string Node::CpuSection(const InfoParts& parts) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  InfoSection section("CPU");
  section.Add("used_cpu_sys", SecondsText(Microseconds(usage.ru_stime)));
  section.Add("used_cpu_user", SecondsText(Microseconds(usage.ru_utime)));
  section.Add("used_cpu_sys_children", SecondsText(0));
  section.Add("used_cpu_user_children", SecondsText(0));
  section.Add("used_cpu_sys_main_thread", SecondsText(parts.sum("home_cpu_sys")));
  section.Add("used_cpu_user_main_thread", SecondsText(parts.sum("home_cpu_user")));
  return section.text();
}

}  // namespace server
