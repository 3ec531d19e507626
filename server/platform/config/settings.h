// The values of all settings. Config fills them in from the *_rows.cc files, which define names,
// valid values and defaults.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/platform/config/master_address.h"
#include "server/platform/config/network.h"

namespace server {

inline constexpr int64_t kDatabasesMax = 1024;

enum class AppendFsync { kEverySec, kAlways, kNo };
enum class ClusterView { kRedisCluster, kForwarding, kOneRedis };  // What clients see.
enum class Profile { kStore, kCache };
enum class RdbSave { kYes, kOnCommand, kNo };
enum class DiscoveryKind { kStatic, kEnv, kDns };
enum class EndpointType { kIp, kHostname, kUnknown };
enum class LogLevel { kDebug, kVerbose, kNotice, kWarning, kNothing };
enum class TlsAuthClients { kNo, kYes, kOptional };
enum class PipelineOrder { kConnection, kPartition };
enum class ReadConsistency { kLease, kReadIndex };
enum class CompressionMode { kNo, kAuto, kYes };
enum class TieringMode { kNo, kFollowers, kYes };
inline std::string_view NameOf(TieringMode mode) {
  constexpr std::string_view kNames[] = {"no", "followers", "yes"};
  return kNames[static_cast<size_t>(mode)];
}
enum class MaxmemoryPolicy {
  kVolatileLru,
  kVolatileLfu,
  kVolatileRandom,
  kVolatileTtl,
  kVolatileLrm,
  kVolatileLhd,
  kAllkeysLru,
  kAllkeysLfu,
  kAllkeysRandom,
  kAllkeysLrm,
  kAllkeysLhd,
  kNoEviction
};
enum class EnableDebugCommand { kNo, kYes, kLocal };
enum class AclPubsubDefault { kAllChannels, kResetChannels };  // For new users.
enum class Supervised { kUpstart, kSystemd, kAuto, kNo };
enum class OomScoreAdj { kNo, kRelative, kAbsolute };
enum class SyslogFacility {
  kUser,
  kLocal0,
  kLocal1,
  kLocal2,
  kLocal3,
  kLocal4,
  kLocal5,
  kLocal6,
  kLocal7
};

// The SHUTDOWN options that apply when a signal stops the server.
struct ShutdownOptions {
  bool save = false;
  bool nosave = false;
  bool now = false;
  bool force = false;
};

// An empty `new_name` disables the command.
struct RenamedCommand {
  std::string name;
  std::string new_name;
};

// A save is due when both thresholds are reached, counted from the last one.
struct SavePoint {
  int64_t seconds;
  int64_t changes;
  bool operator==(const SavePoint&) const = default;
};

// A client is closed at the hard limit, or after `soft_seconds` above the soft one. 0 is no limit.
struct OutputBufferLimit {
  int64_t hard_bytes = 0;
  int64_t soft_bytes = 0;
  int64_t soft_seconds = 0;
};
enum ClientClass { kNormalClient, kReplicaClient, kPubSubClient, kClientClasses };

struct KeepTogether {
  bool learns = false;
  std::vector<std::string> named = {};  // See discovery::MatchesPattern.
  bool operator==(const KeepTogether&) const = default;
};

struct Settings {
  // Network.
  int64_t port = 0;
  std::vector<std::string> bind;  // A leading '-' marks an optional address.
  int64_t tcp_backlog = 0;
  int64_t tcp_keepalive = 0;  // Seconds; 0 is off.
  int64_t timeout = 0;        // Idle timeout of clients in seconds; 0 is off.
  // Script milliseconds until others get BUSY; 0: never.
  int64_t busy_reply_threshold = 5000;
  int64_t socket_mark_id = 0;    // 0: none.
  std::string bind_source_addr;  // For links to peers; empty: the system chooses.
  std::string unixsocket;        // Empty: none.
  int64_t unixsocketperm = 0;    // Permission bits; 0 uses the umask.
  std::vector<Network> proxy_protocol_from;
  bool protected_mode = false;
  int64_t http_port = 0;               // 0: none.
  std::vector<std::string> http_bind;  // As `bind`.
  bool http_bind_is_given = false;     // Otherwise keys and the console follow `bind`.
  int64_t https_port = 0;              // 0: none.
  bool http_tls = false;
  bool http_data = false;
  bool http_tags = false;
  bool http_console = false;
  bool http_console_data = false;

  // TLS. Files are PEM. An empty string means unset.
  int64_t tls_port = 0;  // 0: none.
  std::string tls_cert_file;
  std::string tls_key_file;
  std::string tls_key_file_pass;
  std::string tls_client_cert_file;
  std::string tls_client_key_file;
  std::string tls_client_key_file_pass;
  std::string tls_ca_cert_file;
  std::string tls_ca_cert_dir;
  TlsAuthClients tls_auth_clients = {};
  bool tls_cluster = false;
  bool tls_replication = false;  // In a cluster it turns tls_cluster on: replicas use those links.
  std::string tls_protocols;     // Empty: all that are safe.
  std::string tls_ciphers;
  std::string tls_ciphersuites;
  bool tls_prefer_server_ciphers = false;
  bool tls_session_caching = false;

  // Clients.
  int64_t maxclients = 0;
  std::string requirepass;  // Empty: none.
  std::string aclfile;      // Empty: none; users are in the configuration file, or nowhere.
  int64_t acllog_max_len = 0;
  AclPubsubDefault acl_pubsub_default = {};
  std::vector<std::vector<std::string>> users;  // A name and rules, as on a line "user ...".
  int64_t proto_max_bulk_len = 0;
  int64_t client_query_buffer_limit = 0;
  int64_t maxmemory_clients = 0;  // Bytes; negative: a percentage of maxmemory; 0: no limit.
  std::vector<RenamedCommand> renamed_commands;  // Applied in order.
  std::array<OutputBufferLimit, kClientClasses> client_output_buffer_limit = {};

  // The process.
  Profile profile = {};
  std::string dir;
  // The names of Redis's files also separate instances that share a `dir`.
  std::string dbfilename;
  std::string appenddirname;
  std::string appendfilename;
  std::string cluster_config_file;
  int64_t cores = 1;     // It is no setting; see OwnCores.
  double cpu_limit = 1;  // Nor is this; see OwnCpuLimit.
  int64_t threads = 0;
  int64_t io_threads = 0;
  bool io_threads_always_active = false;
  bool daemonize = false;
  Supervised supervised = {};
  bool io_uring = false;
  std::string pidfile;  // Empty: none.
  LogLevel loglevel = {};
  std::string logfile;  // Empty: standard output.
  bool syslog_enabled = false;
  std::string syslog_ident;
  SyslogFacility syslog_facility = {};
  ShutdownOptions shutdown_on_sigint;
  ShutdownOptions shutdown_on_sigterm;
  OomScoreAdj oom_score_adj = {};
  std::array<int64_t, 3> oom_score_adj_values = {};  // Only the first, for a leader, is used.
  std::string server_cpulist;                        // Empty: any, here and below.
  std::string bio_cpulist;
  std::string bgsave_cpulist;
  int64_t hz = 0;                       // 1 to 500.
  int64_t slowlog_log_slower_than = 0;  // Microseconds; 0 logs all, -1 nothing.
  int64_t slowlog_max_len = 0;
  int64_t commandlog_request_larger_than = 0;  // Bytes; -1 logs nothing, here and below.
  int64_t commandlog_reply_larger_than = 0;
  int64_t commandlog_large_request_max_len = 0;
  int64_t commandlog_large_reply_max_len = 0;
  int64_t latency_monitor_threshold = 0;  // Milliseconds; 0 is off.
  bool latency_tracking = false;          // Reports command latencies.
  std::vector<double> latency_tracking_info_percentiles;
  std::vector<std::string> report_prefixes;
  EnableDebugCommand enable_debug_command = {};
  int64_t search_default_dialect = 1;
  int64_t tracking_table_max_keys = 0;  // 0: no limit.
  int64_t databases = 0;                // How many databases clients may SELECT.

  // Memory and encodings.
  int64_t maxmemory = 0;  // 0 is no limit.
  MaxmemoryPolicy maxmemory_policy = {};
  CompressionMode compression = {};  // See compression_in_effect.
  TieringMode tiering = {};
  int64_t tiering_max_disk = 0;        // 0: derived from the disk.
  int64_t tiering_max_write_rate = 0;  // Bytes per second; 0: no limit.
  int64_t maxmemory_samples = 0;
  int64_t maxmemory_eviction_tenacity = 0;  // 0 to 100: how long commands wait for eviction.
  int64_t lfu_log_factor = 0;
  int64_t lfu_decay_time = 0;     // Minutes; 0: never.
  int64_t maxmemory_work = 0;     // Like the next, of which it may be a percentage.
  int64_t maxmemory_process = 0;  // Bytes; negative: a percentage of the next; 0: the default.
  int64_t available_memory = 0;   // Of the container or the machine. It is not a setting.
  bool in_container = false;      // Nor is this.
  bool activedefrag = false;
  int64_t active_defrag_ignore_bytes = 0;
  int64_t active_defrag_threshold_lower = 0;  // Percent, here and in the next three.
  int64_t active_defrag_threshold_upper = 0;
  int64_t active_defrag_cycle_min = 0;
  int64_t active_defrag_cycle_max = 0;
  int64_t hash_max_listpack_entries = 0;
  int64_t hash_max_listpack_value = 0;
  int64_t list_max_listpack_size = 0;  // Entries, or -1 to -5 for 4 to 64 kB.
  int64_t set_max_intset_entries = 0;
  int64_t set_max_listpack_entries = 0;
  int64_t set_max_listpack_value = 0;
  int64_t zset_max_listpack_entries = 0;
  int64_t zset_max_listpack_value = 0;
  int64_t hll_sparse_max_bytes = 0;
  int64_t stream_node_max_bytes = 0;  // 0 is no limit, here and below.
  int64_t stream_node_max_entries = 0;
  int64_t stream_idmp_duration = 0;  // Seconds.
  int64_t stream_idmp_maxsize = 0;

  // Storage.
  int64_t notify_keyspace_events = 0;  // Bits; see notify_events.h.
  bool appendonly = false;
  bool appendonly_is_given = false;  // It does not come from the default.
  AppendFsync appendfsync = {};
  std::vector<SavePoint> save;
  RdbSave rdb_save = {};
  bool rdbcompression = false;
  bool aof_load_truncated = false;
  int64_t aof_load_corrupt_tail_max_size = 0;
  bool rdbchecksum = false;
  std::string import_file;  // Absolute; empty: none.
  bool stop_writes_on_bgsave_error = false;
  int64_t wal_segment_size = 0;
  int64_t checkpoint_wal_size = 0;  // WAL bytes since the last checkpoint that make one due.
  bool checkpoint_wal_size_is_given = false;
  int64_t wal_memory_size = 0;  // 0: derived from maxmemory.

  // Redis's replication protocol. Times are in seconds.
  std::optional<MasterAddress> replicaof;
  std::string masterauth;
  std::string masteruser;
  std::string replica_announce_ip;
  int64_t replica_announce_port = 0;
  int64_t replica_priority = 0;
  bool replica_announced = false;
  bool replica_read_only = false;
  bool replica_serve_stale_data = false;
  int64_t repl_timeout = 0;
  int64_t repl_ping_replica_period = 0;
  int64_t repl_backlog_size = 0;
  int64_t repl_backlog_ttl = 0;
  bool repl_search_indexes = false;
  int64_t min_replicas_max_lag = 0;

  // Cluster.
  bool cluster_enabled = false;
  int64_t cluster_port = 0;  // Never 0 in a cluster: port + 10000 unless set.
  DiscoveryKind discovery = {};
  std::vector<std::string> seeds;  // "host:port" or "[v6]:port", the peers' cluster ports.
  std::string discovery_dns_service;
  std::string discovery_dns_domain;                // Empty: use the search domains.
  std::vector<std::string> discovery_dns_servers;  // "address:port"; empty: the system's.
  std::string pod_name;                            // Empty: not a pod, or unknown.
  std::string pod_namespace;
  std::string master_service;    // Empty: none.
  int64_t bootstrap_expect = 0;  // Never 0 in a cluster: the number of seeds unless set.
  int64_t partitions = 0;
  bool partitions_auto = false;  // The cluster chooses their number.
  KeepTogether keep_together;
  int64_t partition_size_max = 0;  // Bytes.
  int64_t replication_factor = 0;
  std::vector<std::string> cluster_join;  // Members that a new node asks for admission.
  bool cluster_allow_join = false;
  std::vector<std::string> cluster_secrets;
  int64_t heal_after = 0;  // Seconds; 0: never.
  bool heal_with_misses = false;
  std::string node_zone;
  std::string cluster_announce_ip;
  std::string cluster_announce_hostname;  // With DNS discovery, defaults to the pod's name.
  int64_t cluster_announce_port = 0;      // 0: the real one.
  int64_t cluster_announce_tls_port = 0;  // 0: the real one.
  int64_t cluster_announce_bus_port = 0;  // 0: the real one.
  EndpointType cluster_preferred_endpoint_type = {};
  int64_t cluster_election_wait = 0;  // Milliseconds.
  int64_t verify_interval = 0;        // Seconds; 0: never.
  bool cluster_require_full_coverage = false;
  bool cluster_allow_reads_when_down = false;
  bool cluster_share_notifications = false;
  ReadConsistency read_consistency = {};
  PipelineOrder pipeline_order = {};
  int64_t election_timeout_ms = 0;
  int64_t heartbeat_interval_ms = 0;
  int64_t spare_replica_interval_ms = 0;
  int64_t cluster_busy_timeout = 0;  // Milliseconds.
  int64_t phi_threshold = 0;
  int64_t phi_window = 0;  // Intervals.
  int64_t phi_min_std_deviation_ms = 0;
  int64_t phi_acceptable_pause_ms = 0;
  int64_t min_replicas_to_write = 0;  // Responsive replicas, excluding the leader.
  int64_t rebalance_max_moves = 0;    // 0: nothing moves for balance or a drain.
  int64_t rebalance_bandwidth = 0;    // Bytes a second that this node sends; 0: no limit.

  // What clients see of a cluster.
  ClusterView cluster_view = {};            // On all client ports but redis_cluster_port.
  int64_t redis_cluster_port = 0;           // 0: none.
  int64_t redis_cluster_announce_port = 0;  // 0: the real one.
  int64_t redis_cluster_replica_port = 0;   // 0: none.
  bool redis_cluster_tls = false;
  bool cluster_follower_reads = false;
  int64_t master_port = 0;      // 0: none.
  int64_t tls_master_port = 0;  // Likewise.
  bool sentinel_tls = false;
  int64_t sentinel_port = 0;           // 0: none.
  int64_t sentinel_announce_port = 0;  // 0: the real one.
  std::string sentinel_master_name;
  std::string sentinel_requirepass;  // Empty: none.

  // The values of ignored Redis settings, by name.
  std::map<std::string, std::string, std::less<>> without_effect;

  // maxmemory-process in bytes, or 0.
  uint64_t process_bytes_max() const {
    // The kernel charges socket buffers and page tables to the container.
    constexpr int64_t kKernelBytes = 50 << 20;
    const int64_t percent = available_memory / 100;
    if (maxmemory_process == 0 && in_container)
      return static_cast<uint64_t>(
          std::clamp(available_memory - kKernelBytes, 90 * percent, 95 * percent));
    return static_cast<uint64_t>(maxmemory_process >= 0 ? maxmemory_process
                                                        : percent * -maxmemory_process);
  }
  // `auto` spends CPU to avoid evictions. With tiering, the disk's size decides those.
  CompressionMode compression_in_effect() const {
    const bool evicts_for_memory =
        maxmemory_policy != MaxmemoryPolicy::kNoEviction && tiering == TieringMode::kNo;
    if (compression == CompressionMode::kAuto && !evicts_for_memory) return CompressionMode::kNo;
    return compression;
  }
  bool forwards() const { return cluster_view != ClusterView::kRedisCluster; }
  bool one_redis() const { return cluster_view == ClusterView::kOneRedis; }
  // With `tiering followers`, only several leaders share the values among the nodes.
  bool prefers_one_partition() const { return one_redis() && tiering != TieringMode::kFollowers; }
};

}  // namespace server
