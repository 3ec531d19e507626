// Settings of Redis and Valkey that this server does not implement. The table covers Redis 2.6 to
// 8.10 and Valkey 9, so that the server starts with their configuration files.
#include <cstdint>
#include <iterator>

#include "server/config/setting_table.h"
#include "server/config/special_values.h"

namespace server {
namespace {

constexpr std::string_view kAllocation =
    "values lie where the allocator puts them, and are not moved";
constexpr std::string_view kAnnounced = "see cluster-announce-ip and cluster-announce-port";
constexpr std::string_view kRdbFiles = "RDB files are always written and checked the same way";
constexpr std::string_view kConnections = "new connections are accepted as they come";
constexpr std::string_view kCrash = "a crash leaves what the system makes of it";
constexpr std::string_view kDebugging = "it is for tests of Redis itself";
constexpr std::string_view kEncodings = "values have no such encoding";
constexpr std::string_view kFailures = "nodes that fail are found by election-timeout-ms";
constexpr std::string_view kFreeing = "large values are always freed in the background";
constexpr std::string_view kLog = "the write-ahead log has its own format";
constexpr std::string_view kLogLines = "log lines have one format, and no values of keys";
constexpr std::string_view kMoves = "replicas move as rebalance-max-moves says";
constexpr std::string_view kProcess = "the server leaves this to the system";
constexpr std::string_view kRdma = "there is no RDMA transport";
constexpr std::string_view kReplication = "Redis's replication protocol has no such option here";
constexpr std::string_view kScripts = "scripts have one set of functions";
constexpr std::string_view kSessions = "TLS sessions are kept as OpenSSL does it";
constexpr std::string_view kStatistics = "no such statistics are kept";
constexpr std::string_view kThreads = "each of 'threads' reads, runs and answers commands";

constexpr std::string_view kNoHelp;  // The kind has the reason.

constexpr IgnoredKind Text(std::string_view why) { return {IgnoredKind::Shape::kText, why}; }
constexpr IgnoredKind Bool(std::string_view why) { return {IgnoredKind::Shape::kBool, why}; }
constexpr IgnoredKind Integer(std::string_view why) { return {IgnoredKind::Shape::kInteger, why}; }
constexpr IgnoredKind Memory(std::string_view why) { return {IgnoredKind::Shape::kMemory, why}; }

// A setting that Redis 7.0 lacks, so CONFIG does not know it either.
Setting Other(std::string_view name, std::string_view default_text, SettingKind kind,
              std::string_view alias = {}) {
  return {name, When::kAtStart, default_text, kind, kNoHelp, alias, /*only_in_files=*/true};
}

}  // namespace

std::span<const Setting> ForeignSettings() {  // NOLINT(readability-function-size): a table.
  static const Setting kSettings[] = {
      // Settings with only one supported value.
      {"activedefrag", When::kAnyTime, "no", FixedKind{"no", kAllocation}},
      {"cluster-replica-no-failover", When::kAnyTime, "no",
       FixedKind{"no", "every replica may be elected: see CLUSTER DRAIN"}, kNoHelp,
       "cluster-slave-no-failover"},
      {"enable-module-command", When::kAtStart, "no", FixedKind{"no", "modules are not supported"}},
      {"enable-protected-configs", When::kAtStart, "no",
       FixedKind{"no", "what Redis protects is fixed at the start"}},
      // Ignoring another value would weaken security, or leave out data.
      Other("cluster-bus-port-protected-mode", "no",
            FixedKind{"no", "other nodes are kept out by 'tls-cluster yes' or a firewall", true}),
      Other("preload-file", "", FixedKind{"", "see 'import'", true}),
      Other("tls-auth-clients-user", "off",
            FixedKind{"off", "a certificate does not say which user a client is", true}),
      Other("tls-expected-peer-name", "",
            FixedKind{"", "certificates are checked for the dialled name or address", true}),

      // Without effect.
      {"active-defrag-cycle-max", When::kAnyTime, "25", Integer(kAllocation)},
      {"active-defrag-cycle-min", When::kAnyTime, "1", Integer(kAllocation)},
      {"active-defrag-ignore-bytes", When::kAnyTime, "100mb", Memory(kAllocation)},
      {"active-defrag-max-scan-fields", When::kAnyTime, "1000", Integer(kAllocation)},
      {"active-defrag-threshold-lower", When::kAnyTime, "10", Integer(kAllocation)},
      {"active-defrag-threshold-upper", When::kAnyTime, "100", Integer(kAllocation)},
      {"active-expire-effort", When::kAnyTime, "1", Integer("expired keys are found as 'hz' says")},
      {"activerehashing", When::kAnyTime, "yes", Bool("tables always grow in small steps")},
      {"always-show-logo", When::kAtStart, "no", Bool("there is no logo")},
      {"aof-disable-auto-gc", When::kAnyTime, "no", Bool(kLog)},
      {"aof_rewrite_cpulist", When::kAtStart, "", Text(kLog), kNoHelp, "aof-rewrite-cpulist"},
      {"aof-rewrite-incremental-fsync", When::kAnyTime, "yes", Bool(kLog)},
      {"aof-timestamp-enabled", When::kAnyTime, "no", Bool(kLog)},
      {"aof-use-rdb-preamble", When::kAnyTime, "yes", Bool(kLog)},
      {"auto-aof-rewrite-min-size", When::kAnyTime, "64mb", Memory(kLog)},
      {"auto-aof-rewrite-percentage", When::kAnyTime, "100", Integer(kLog)},
      {"cluster-allow-pubsubshard-when-down", When::kAnyTime, "yes",
       Bool("shard channels follow the partition of their slot")},
      {"cluster-allow-replica-migration", When::kAnyTime, "yes", Bool(kMoves)},
      {"cluster-link-sendbuf-limit", When::kAnyTime, "0", Memory("links have fixed limits")},
      {"cluster-node-timeout", When::kAnyTime, "15000", Integer(kFailures)},
      {"cluster-migration-barrier", When::kAnyTime, "1", Integer(kMoves)},
      {"cluster-replica-validity-factor", When::kAnyTime, "10", Integer(kFailures), kNoHelp,
       "cluster-slave-validity-factor"},
      {"crash-log-enabled", When::kAnyTime, "yes", Bool(kCrash)},
      {"crash-memcheck-enabled", When::kAnyTime, "yes", Bool(kCrash)},
      {"disable-thp", When::kAtStart, "yes", Bool(kProcess)},
      {"dynamic-hz", When::kAnyTime, "yes", Bool("'hz' stays as it is set")},
      {"ignore-warnings", When::kAnyTime, "", Text("there are no such warnings")},
      {"io-threads-do-reads", When::kAtStart, "no", Bool(kThreads)},
      {"jemalloc-bg-thread", When::kAnyTime, "yes", Bool("memory is always freed that way")},
      {"lazyfree-lazy-eviction", When::kAnyTime, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-expire", When::kAnyTime, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-server-del", When::kAnyTime, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-user-del", When::kAnyTime, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-user-flush", When::kAnyTime, "yes", Bool(kFreeing)},
      {"list-compress-depth", When::kAnyTime, "0", Integer(kEncodings)},
      {"no-appendfsync-on-rewrite", When::kAnyTime, "no", Bool(kLog)},
      {"proc-title-template", When::kAnyTime, "{title} {listen-addr} {server-mode}",
       Text(kProcess)},
      {"propagation-error-behavior", When::kAnyTime, "ignore", Text(kReplication)},
      {"rdb-del-sync-files", When::kAnyTime, "no", Bool(kRdbFiles)},
      {"rdb-save-incremental-fsync", When::kAnyTime, "yes", Bool(kRdbFiles)},
      {"repl-disable-tcp-nodelay", When::kAnyTime, "no", Bool(kReplication)},
      {"repl-diskless-load", When::kAnyTime, "disabled", Text(kReplication)},
      {"repl-diskless-sync", When::kAnyTime, "yes", Bool(kReplication)},
      {"repl-diskless-sync-delay", When::kAnyTime, "5", Integer(kReplication)},
      {"repl-diskless-sync-max-replicas", When::kAnyTime, "0", Integer(kReplication)},
      {"replica-ignore-disk-write-errors", When::kAnyTime, "no", Bool(kReplication)},
      {"replica-ignore-maxmemory", When::kAnyTime, "yes", Bool(kReplication), kNoHelp,
       "slave-ignore-maxmemory"},
      {"replica-lazy-flush", When::kAnyTime, "no", Bool(kFreeing), kNoHelp, "slave-lazy-flush"},
      {"sanitize-dump-payload", When::kAnyTime, "no", Text("payloads are always checked")},
      {"set-proc-title", When::kAtStart, "yes", Bool(kProcess)},
      {"shutdown-timeout", When::kAnyTime, "10", Integer(kReplication)},
      {"tls-session-cache-size", When::kAnyTime, "20480", Integer(kSessions)},
      {"tls-session-cache-timeout", When::kAnyTime, "300", Integer(kSessions)},
      {"tls-dh-params-file", When::kAtStart, "",
       Text("key exchange is by elliptic curves, or by OpenSSL's own parameters")},

      // Without effect, and not in Redis 7.0.
      Other("active-defrag-cycle-us", "500", Integer(kAllocation)),
      Other("array-slice-size", "4096", Integer(kEncodings)),
      Other("array-sparse-kmax", "10", Integer(kEncodings)),
      Other("array-sparse-kmin", "5", Integer(kEncodings)),
      Other("availability-zone", "", Text("see node-zone")),
      Other("backup-sealed-ttl", "0", Integer(kRdbFiles)),
      Other("backupdirname", "backupdir", Text(kRdbFiles)),
      Other("cluster-announce-client-ipv4", "", Text(kAnnounced)),
      Other("cluster-announce-client-ipv6", "", Text(kAnnounced)),
      Other("cluster-announce-client-port", "0", Integer(kAnnounced)),
      Other("cluster-announce-client-tls-port", "0", Integer(kAnnounced)),
      Other("cluster-announce-human-nodename", "", Text("nodes have no such names")),
      Other("cluster-blacklist-ttl", "60", Integer(kFailures)),
      Other("cluster-compatibility-sample-ratio", "0", Integer(kStatistics)),
      Other("cluster-databases", "1", Integer("see databases")),
      Other("cluster-manual-failover-timeout", "5000", Integer(kFailures)),
      Other("cluster-ping-interval", "0", Integer(kFailures)),
      Other("cluster-slot-migration-handoff-max-lag-bytes", "1mb", Memory(kMoves)),
      Other("cluster-slot-migration-log-max-len", "1000", Integer(kMoves)),
      Other("cluster-slot-migration-max-archived-tasks", "32", Integer(kMoves)),
      Other("cluster-slot-migration-sync-buffer-drain-timeout", "60000", Integer(kMoves)),
      Other("cluster-slot-migration-write-pause-timeout", "10000", Integer(kMoves)),
      Other("cluster-slot-stats-enabled", "no", Text(kStatistics)),
      Other("debug-context", "", Text(kDebugging)),
      Other("dual-channel-replication-enabled", "no", Bool(kReplication)),
      Other("enable-debug-assert", "no", Bool(kDebugging)),
      Other("events-per-io-thread", "2", Integer(kThreads)),
      Other("extended-redis-compatibility", "no", Bool("replies are those of Redis 7.0")),
      Other("glueoutputbuf", "yes", Bool(kProcess)),
      Other("gopher-enabled", "no", Bool("the Gopher protocol is not spoken")),
      Other("hash-max-template-entries", "0", Integer(kEncodings)),
      Other("hash-max-zipmap-entries", "512", Integer("see hash-max-listpack-entries")),
      Other("hash-max-zipmap-value", "64", Integer("see hash-max-listpack-value")),
      Other("hash-min-template-entries", "0", Integer(kEncodings)),
      Other("hash-rdb-load-max-template-entries", "0", Integer(kEncodings)),
      Other("hash-rdb-load-min-template-entries", "0", Integer(kEncodings)),
      Other("hash-rdb-load-template-disassembly-threshold", "0", Integer(kEncodings)),
      Other("hide-user-data-from-log", "yes", Bool(kLogLines)),
      Other("import-mode", "no", Bool(kReplication)),
      Other("key-load-delay", "0", Integer(kDebugging)),
      Other("key-memory-histograms", "no", Bool(kStatistics)),
      Other("lazyexpire-nested-arbitrary-keys", "yes", Bool(kDebugging)),
      Other("list-max-ziplist-entries", "512", Integer("see list-max-listpack-size")),
      Other("list-max-ziplist-value", "64", Integer("see list-max-listpack-size")),
      Other("loading-process-events-interval-bytes", "2097152", Integer(kDebugging)),
      Other("locale-collate", "", Text("texts are compared byte by byte")),
      Other("log-format", "legacy", Text(kLogLines)),
      Other("log-timestamp-format", "legacy", Text(kLogLines)),
      Other("lookahead", "16", Integer(kThreads)),
      Other("lua-enable-deprecated-api", "no", Bool(kScripts), "lua-enable-insecure-api"),
      Other("lua-replicate-commands", "yes", Bool(kScripts)),
      Other("max-new-connections-per-cycle", "10", Integer(kConnections)),
      Other("max-new-tls-connections-per-cycle", "1", Integer(kConnections)),
      Other("min-io-threads-avoid-copy-reply", "7", Integer(kThreads)),
      Other("min-string-size-avoid-copy-reply", "16384", Integer(kThreads)),
      Other("min-string-size-avoid-copy-reply-threaded", "65536", Integer(kThreads)),
      Other("mptcp", "no", Bool(kConnections)),
      Other("prefetch-batch-max-size", "16", Integer(kThreads)),
      Other("rdb-key-save-delay", "0", Integer(kDebugging)),
      Other("rdb-version-check", "strict", Text(kRdbFiles)),
      Other("rdma-bind", "", Text(kRdma)),
      Other("rdma-completion-vector", "-1", Integer(kRdma)),
      Other("rdma-port", "0", Integer(kRdma)),
      Other("rdma-rx-size", "1048576", Integer(kRdma)),
      Other("repl-mptcp", "no", Bool(kReplication)),
      Other("repl-rdb-channel", "yes", Bool(kReplication)),
      Other("replica-full-sync-buffer-limit", "0", Memory(kReplication)),
      Other("slot-migration-max-failover-repl-bytes", "0", Text(kMoves)),
      Other("slowlog-entry-max-argc", "32", Integer("entries are cut as in Redis 7.0")),
      Other("slowlog-entry-max-string-len", "128", Integer("entries are cut as in Redis 7.0")),
      Other("unixsocketgroup", "", Text("the socket has the group of the process")),
      Other("use-exit-on-panic", "no", Bool(kCrash)),
      Other("vset-force-single-threaded-execution", "no", Bool("there are no vector sets")),
      Other("watchdog-period", "0", Integer(kDebugging)),

      // Refused, because the user would miss data, commands or a service.
      {"loadmodule", When::kAtStart, "",
       RefusedKind{"there are no modules, and so none of their commands and types of values"}},
      {"sentinel", When::kAtStart, "",
       RefusedKind{"this server needs no Sentinel: set 'cluster-view one-redis', 'sentinel-port' "
                   "and 'sentinel-master-name' on the data nodes"}},
  };
  return kSettings;
}

}  // namespace server
