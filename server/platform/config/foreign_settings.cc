// Settings of Redis and Valkey that this server does not implement. The table covers Redis 2.6 to
// 8.10 and Valkey 9, so that the server starts with their configuration files.
#include <iterator>

#include "server/platform/config/setting_table.h"
#include "server/platform/config/special_values.h"

namespace server {
namespace {

constexpr std::string_view kAnnounced = "see cluster-announce-ip and cluster-announce-port";
constexpr std::string_view kRdbFiles = "RDB files are always written and checked the same way";
constexpr std::string_view kConnections = "new connections are accepted as they come";
constexpr std::string_view kCrash = "a crash leaves what the system makes of it";
constexpr std::string_view kDebugging = "it is for tests of Redis itself";
constexpr std::string_view kDefragmentation = "defragmentation has steps of a fixed size";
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
constexpr std::string_view kThreads = "the I/O threads divide the work by themselves";

constexpr std::string_view kNoHelp;  // The kind has the reason.

constexpr IgnoredKind Text(std::string_view why) { return {IgnoredKind::Shape::kText, why}; }
constexpr IgnoredKind Bool(std::string_view why) { return {IgnoredKind::Shape::kBool, why}; }
constexpr IgnoredKind Integer(std::string_view why) { return {IgnoredKind::Shape::kInteger, why}; }
constexpr IgnoredKind Memory(std::string_view why) { return {IgnoredKind::Shape::kMemory, why}; }

// A setting that CONFIG GET * shows neither in Redis 8.8 nor in Valkey 9.1.
Setting InFiles(std::string_view name, std::string_view default_text, SettingKind kind,
                std::string_view alias = {}) {
  return {name, When::kAtStart, default_text, kind, kNoHelp, alias, /*only_in_files=*/true};
}

}  // namespace

std::span<const Setting> ForeignSettings() {  // NOLINT(readability-function-size): a table.
  static const Setting kSettings[] = {
      // Settings with only one supported value.
      {"cluster-replica-no-failover", When::kAnyTime, "no",
       FixedKind{"no", "every replica may be elected: see CLUSTER DRAIN"}, kNoHelp,
       "cluster-slave-no-failover"},
      {"enable-module-command", When::kAtStart, "no", FixedKind{"no", "modules cannot be loaded"}},
      {"enable-protected-configs", When::kAtStart, "no",
       FixedKind{"no", "what Redis protects is fixed at the start"}},
      // Ignoring another value would weaken security, or leave out data.
      InFiles("cluster-bus-port-protected-mode", "no",
              FixedKind{"no", "other nodes are kept out by 'tls-cluster yes' or a firewall", true}),
      InFiles("preload-file", "", FixedKind{"", "see 'import'", true}),
      {"tls-auth-clients-user", When::kAnyTime, "off",
       FixedKind{"off", "a certificate does not say which user a client is", true}},
      InFiles("tls-expected-peer-name", "",
              FixedKind{"", "certificates are checked for the dialled name or address", true}),

      // Without effect.
      {"active-defrag-max-scan-fields", When::kShared, "1000", Integer(kDefragmentation)},
      {"active-expire-effort", When::kShared, "1", Integer("expired keys are found as 'hz' says")},
      {"activerehashing", When::kShared, "yes", Bool("tables always grow in small steps")},
      {"always-show-logo", When::kAtStart, "no", Bool("there is no logo")},
      {"aof-disable-auto-gc", When::kShared, "no", Bool(kLog)},
      {"aof_rewrite_cpulist", When::kAtStart, "", Text(kLog), kNoHelp, "aof-rewrite-cpulist"},
      {"aof-rewrite-incremental-fsync", When::kShared, "yes", Bool(kLog)},
      {"aof-timestamp-enabled", When::kShared, "no", Bool(kLog)},
      {"aof-use-rdb-preamble", When::kShared, "yes", Bool(kLog)},
      {"auto-aof-rewrite-min-size", When::kShared, "64mb", Memory(kLog)},
      {"auto-aof-rewrite-percentage", When::kShared, "100", Integer(kLog)},
      {"cluster-allow-pubsubshard-when-down", When::kShared, "yes",
       Bool("shard channels follow the partition of their slot")},
      {"cluster-allow-replica-migration", When::kShared, "yes", Bool(kMoves)},
      {"cluster-link-sendbuf-limit", When::kShared, "0", Memory("links have fixed limits")},
      {"cluster-node-timeout", When::kShared, "15000", Integer(kFailures)},
      {"cluster-migration-barrier", When::kShared, "1", Integer(kMoves)},
      {"cluster-replica-validity-factor", When::kShared, "10", Integer(kFailures), kNoHelp,
       "cluster-slave-validity-factor"},
      {"crash-log-enabled", When::kShared, "yes", Bool(kCrash)},
      {"crash-memcheck-enabled", When::kShared, "yes", Bool(kCrash)},
      {"disable-thp", When::kAtStart, "yes",
       Bool("the server never forks, and chooses huge pages")},
      {"dynamic-hz", When::kShared, "yes", Bool("'hz' stays as it is set")},
      {"ignore-warnings", When::kShared, "", Text("there are no such warnings")},
      {"io-threads-do-reads", When::kAtStart, "no", Bool(kThreads)},
      {"jemalloc-bg-thread", When::kShared, "yes", Bool("memory is always freed that way")},
      {"lazyfree-lazy-eviction", When::kShared, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-expire", When::kShared, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-server-del", When::kShared, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-user-del", When::kShared, "yes", Bool(kFreeing)},
      {"lazyfree-lazy-user-flush", When::kShared, "yes", Bool(kFreeing)},
      {"list-compress-depth", When::kShared, "0", Integer(kEncodings)},
      {"no-appendfsync-on-rewrite", When::kShared, "no", Bool(kLog)},
      {"proc-title-template", When::kAnyTime, "{title} {listen-addr} {server-mode}",
       Text(kProcess)},
      {"propagation-error-behavior", When::kShared, "ignore", Text(kReplication)},
      {"rdb-del-sync-files", When::kShared, "no", Bool(kRdbFiles)},
      {"rdb-save-incremental-fsync", When::kShared, "yes", Bool(kRdbFiles)},
      {"repl-disable-tcp-nodelay", When::kShared, "no", Bool(kReplication)},
      {"repl-diskless-load", When::kShared, "disabled", Text(kReplication)},
      {"repl-diskless-sync", When::kShared, "yes", Bool(kReplication)},
      {"repl-diskless-sync-delay", When::kShared, "5", Integer(kReplication)},
      {"repl-diskless-sync-max-replicas", When::kShared, "0", Integer(kReplication)},
      {"replica-ignore-disk-write-errors", When::kShared, "no", Bool(kReplication)},
      {"replica-ignore-maxmemory", When::kShared, "yes", Bool(kReplication), kNoHelp,
       "slave-ignore-maxmemory"},
      {"replica-lazy-flush", When::kShared, "no", Bool(kFreeing), kNoHelp, "slave-lazy-flush"},
      {"sanitize-dump-payload", When::kShared, "no", Text("payloads are always checked")},
      {"set-proc-title", When::kAtStart, "yes", Bool(kProcess)},
      {"shutdown-timeout", When::kShared, "10", Integer(kReplication)},
      {"tls-session-cache-size", When::kAnyTime, "20480", Integer(kSessions)},
      {"tls-session-cache-timeout", When::kAnyTime, "300", Integer(kSessions)},
      {"tls-dh-params-file", When::kAnyTime, "",
       Text("key exchange is by elliptic curves, or by OpenSSL's own parameters")},

      // Without effect, and newer than Redis 7.0.
      {"active-defrag-cycle-us", When::kShared, "500", Integer(kDefragmentation)},
      {"array-slice-size", When::kShared, "4096", Integer(kEncodings)},
      {"array-sparse-kmax", When::kShared, "10", Integer(kEncodings)},
      {"array-sparse-kmin", When::kShared, "5", Integer(kEncodings)},
      {"cluster-announce-client-ipv4", When::kAnyTime, "", Text(kAnnounced)},
      {"cluster-announce-client-ipv6", When::kAnyTime, "", Text(kAnnounced)},
      {"cluster-announce-client-port", When::kAnyTime, "0", Integer(kAnnounced)},
      {"cluster-announce-client-tls-port", When::kAnyTime, "0", Integer(kAnnounced)},
      {"cluster-announce-human-nodename", When::kAnyTime, "", Text("nodes have no such names")},
      {"cluster-blacklist-ttl", When::kShared, "60", Integer(kFailures)},
      {"cluster-compatibility-sample-ratio", When::kShared, "0", Integer(kStatistics)},
      {"cluster-config-save-behavior", When::kShared, "sync", Text("membership is always on disk")},
      {"cluster-databases", When::kAtStart, "1", Integer("see databases")},
      {"cluster-manual-failover-timeout", When::kShared, "5000", Integer(kFailures)},
      {"cluster-slot-migration-handoff-max-lag-bytes", When::kShared, "1mb", Memory(kMoves)},
      {"cluster-slot-migration-log-max-len", When::kShared, "1000", Integer(kMoves)},
      {"cluster-slot-migration-write-pause-timeout", When::kShared, "10000", Integer(kMoves)},
      {"cluster-slot-stats-enabled", When::kShared, "no", Text(kStatistics)},
      {"dual-channel-replication-enabled", When::kShared, "no", Bool(kReplication)},
      {"extended-redis-compatibility", When::kShared, "no",
       Bool("replies are always those of Redis")},
      {"hash-seed", When::kAtStart, "", Text("the server chooses the seed of its hash tables")},
      {"hide-user-data-from-log", When::kShared, "yes", Bool(kLogLines)},
      {"import-mode", When::kShared, "no", Bool(kReplication)},
      {"key-memory-histograms", When::kShared, "no", Bool(kStatistics)},
      {"locale-collate", When::kShared, "", Text("texts are compared byte by byte")},
      {"log-format", When::kShared, "legacy", Text(kLogLines)},
      {"log-timestamp-format", When::kShared, "legacy", Text(kLogLines)},
      {"lookahead", When::kShared, "16", Integer(kThreads)},
      {"max-new-connections-per-cycle", When::kShared, "10", Integer(kConnections)},
      {"max-new-tls-connections-per-cycle", When::kShared, "1", Integer(kConnections)},
      {"mptcp", When::kAtStart, "no", Bool(kConnections)},
      {"prefetch-batch-max-size", When::kShared, "16", Integer(kThreads)},
      {"rdb-version-check", When::kShared, "strict", Text(kRdbFiles)},
      {"rdma-bind", When::kAtStart, "", Text(kRdma)},
      {"rdma-completion-vector", When::kAtStart, "-1", Integer(kRdma)},
      {"rdma-port", When::kAnyTime, "0", Integer(kRdma)},
      {"rdma-rx-size", When::kAtStart, "1048576", Integer(kRdma)},
      {"repl-mptcp", When::kAtStart, "no", Bool(kReplication)},
      {"replica-full-sync-buffer-limit", When::kShared, "0", Memory(kReplication)},
      {"slot-migration-max-failover-repl-bytes", When::kShared, "0", Text(kMoves)},
      {"slowlog-entry-max-argc", When::kShared, "32",
       Integer("entries keep 32 arguments of 128 bytes")},
      {"slowlog-entry-max-string-len", When::kShared, "128",
       Integer("entries keep 32 arguments of 128 bytes")},
      {"tls-auto-reload-interval", When::kAnyTime, "0",
       Integer("changed certificate files are always read")},
      {"unixsocketgroup", When::kAtStart, "", Text("the socket has the group of the process")},
      {"vset-force-single-threaded-execution", When::kShared, "no",
       Bool("a partition runs one command at a time")},

      // Without effect, and only in files.
      InFiles("backup-sealed-ttl", "0", Integer(kRdbFiles)),
      InFiles("backupdirname", "backupdir", Text(kRdbFiles)),
      InFiles("cluster-ping-interval", "0", Integer(kFailures)),
      InFiles("cluster-slot-migration-max-archived-tasks", "32", Integer(kMoves)),
      InFiles("cluster-slot-migration-sync-buffer-drain-timeout", "60000", Integer(kMoves)),
      InFiles("debug-context", "", Text(kDebugging)),
      InFiles("enable-debug-assert", "no", Bool(kDebugging)),
      InFiles("events-per-io-thread", "2", Integer(kThreads)),
      InFiles("glueoutputbuf", "yes", Bool(kProcess)),
      InFiles("gopher-enabled", "no", Bool("the Gopher protocol is not spoken")),
      InFiles("hash-max-template-entries", "0", Integer(kEncodings)),
      InFiles("hash-max-zipmap-entries", "512", Integer("see hash-max-listpack-entries")),
      InFiles("hash-max-zipmap-value", "64", Integer("see hash-max-listpack-value")),
      InFiles("hash-min-template-entries", "0", Integer(kEncodings)),
      InFiles("hash-rdb-load-max-template-entries", "0", Integer(kEncodings)),
      InFiles("hash-rdb-load-min-template-entries", "0", Integer(kEncodings)),
      InFiles("hash-rdb-load-template-disassembly-threshold", "0", Integer(kEncodings)),
      InFiles("key-load-delay", "0", Integer(kDebugging)),
      InFiles("lazyexpire-nested-arbitrary-keys", "yes", Bool(kDebugging)),
      InFiles("list-max-ziplist-entries", "512", Integer("see list-max-listpack-size")),
      InFiles("list-max-ziplist-value", "64", Integer("see list-max-listpack-size")),
      InFiles("loading-process-events-interval-bytes", "2097152", Integer(kDebugging)),
      InFiles("lua-enable-deprecated-api", "no", Bool(kScripts), "lua-enable-insecure-api"),
      InFiles("lua-replicate-commands", "yes", Bool(kScripts)),
      InFiles("min-io-threads-avoid-copy-reply", "7", Integer(kThreads)),
      InFiles("min-string-size-avoid-copy-reply", "16384", Integer(kThreads)),
      InFiles("min-string-size-avoid-copy-reply-threaded", "65536", Integer(kThreads)),
      InFiles("rdb-key-save-delay", "0", Integer(kDebugging)),
      InFiles("repl-rdb-channel", "yes", Bool(kReplication)),
      InFiles("use-exit-on-panic", "no", Bool(kCrash)),
      InFiles("watchdog-period", "0", Integer(kDebugging)),

      // Refused, because the user would miss data, commands or a service.
      {"loadmodule", When::kAtStart, "", ModulesValue(),
       "No effect for the modules of JSON, search, the probabilistic types and vector sets, which "
       "are built in. Refused for others, such as time series, and with arguments.",
       "", /*only_in_files=*/true},
      {"sentinel", When::kAtStart, "",
       RefusedKind{"this server needs no Sentinel: set 'cluster-view one-redis', 'sentinel-port' "
                   "and 'sentinel-master-name' on the data nodes"}},
  };
  return kSettings;
}

}  // namespace server
