// The settings of listeners, clients, access, the process and its messages.
#include "server/platform/config/key_lists.h"
#include "server/platform/config/notify_events.h"
#include "server/platform/config/process_values.h"
#include "server/platform/config/setting_rows.h"
#include "server/platform/config/special_values.h"

namespace server::setting_rows {
namespace {

// In the order of the enumerators in settings.h.
constexpr std::string_view kLogLevels[] = {"debug", "verbose", "notice", "warning", "nothing"};
constexpr std::string_view kEnableDebugCommands[] = {"no", "yes", "local"};
constexpr std::string_view kAclPubsubDefaults[] = {"allchannels", "resetchannels"};
constexpr std::string_view kTlsAuthClients[] = {"no", "yes", "optional"};
constexpr std::string_view kProfiles[] = {"store", "cache"};
constexpr std::string_view kSupervised[] = {"upstart", "systemd", "auto", "no"};
constexpr std::string_view kSyslogFacilities[] = {"user",   "local0", "local1", "local2", "local3",
                                                  "local4", "local5", "local6", "local7"};

}  // namespace

std::vector<Setting> NetworkRows() {
  return {
      {"port", When::kAtStartHere, "6379", IntegerKind{&Settings::port, 0, 65535},
       "TCP port for clients. 0 turns it off."},
      {"bind", When::kAtStartHere, "* -::*", BindValue<&Settings::bind>(),
       "Addresses to listen on, for clients and peers. `*` and `::*` mean all. One that begins "
       "with `-` may be unavailable."},
      {"proxy-protocol-from", When::kShared, "", ProxiesValue(),
       "Addresses or networks of the proxies that may name their clients by the PROXY protocol."},
      {"tcp-backlog", When::kAtStart, "511", IntegerKind{&Settings::tcp_backlog, 0, kIntMax},
       "Connections that the kernel queues until the server accepts them."},
      {"tcp-keepalive", When::kShared, "300", IntegerKind{&Settings::tcp_keepalive, 0, kIntMax},
       "Seconds of silence before TCP probes a client. 0 turns probes off."},
      {"socket-mark-id", When::kAtStart, "0", IntegerKind{&Settings::socket_mark_id, 0, UINT32_MAX},
       "Mark on the sockets where clients connect, for routing and firewall rules. 0 sets none."},
      {"bind-source-addr", When::kAtStartHere, "", SourceAddressValue(),
       "Local address of connections to other nodes."},
      {"unixsocket", When::kAtStart, "", TextKind{&Settings::unixsocket},
       "Path of a Unix socket for clients."},
      {"unixsocketperm", When::kAtStart, "0", UnixSocketPermValue(),
       "Permissions of that socket, in octal. 0 leaves them to the umask."},
      {"http-port", When::kAtStart, "0", IntegerKind{&Settings::http_port, 0, 65535},
       "Port for the console, probes and metrics over HTTP. 0 turns it off."},
      {"http-bind", When::kAtStart, "* -::*", BindValue<&Settings::http_bind>(),
       "Addresses of the HTTP port, written as for `bind`. Unless it is set, keys and the console "
       "are served only on those of `bind`."},
      {"https-port", When::kAtStart, "0", IntegerKind{&Settings::https_port, 0, 65535},
       "Second HTTP port, with TLS. `http-port` then serves only probes and metrics. 0 turns it "
       "off."},
      {"http-tls", When::kAtStart, "no", BoolKind{&Settings::http_tls},
       "Use TLS on the HTTP port, with the certificates and rules of `tls-port`. Needs "
       "`http-port`."},
      {"http-data", When::kAnyTime, "no", BoolKind{&Settings::http_data},
       "Serve keys at `/v1/keys/`. Needs `http-port`."},
      {"http-tags", When::kAnyTime, "no", BoolKind{&Settings::http_tags},
       "With `http-data`: honour `Surrogate-Key` and `stale-while-revalidate`, and purge at "
       "`/v1/tags/`."},
      {"http-console", When::kAnyTime, "yes", BoolKind{&Settings::http_console},
       "Serve the web console at `/` on `http-port`."},
      {"http-console-data", When::kAnyTime, "no", BoolKind{&Settings::http_console_data},
       "Let users of the console see and change keys and values, and run any command that their "
       "ACL rules allow. Needs `http-port`."},
  };
}

std::vector<Setting> ClientRows() {
  return {
      {"maxclients", When::kShared, "10000", IntegerKind{&Settings::maxclients, 1, UINT32_MAX},
       "Clients connected at a time. It is lowered if the limit on open files requires that."},
      {"timeout", When::kShared, "0", IntegerKind{&Settings::timeout, 0, kIntMax},
       "Seconds after which an idle client is closed. 0 means never."},
      {"busy-reply-threshold", When::kShared, "5000",
       IntegerKind{&Settings::busy_reply_threshold, 0, INT64_MAX},
       "Milliseconds that a script may run before other clients get `BUSY`.", "lua-time-limit"},
      {"proto-max-bulk-len", When::kShared, "512mb",
       MemoryKind{&Settings::proto_max_bulk_len, kMegabyte, INT32_MAX},
       "Size of the largest argument."},
      {"client-query-buffer-limit", When::kShared, "1gb",
       MemoryKind{&Settings::client_query_buffer_limit, kMegabyte, INT64_MAX},
       "Unprocessed input of one client. A client beyond it is closed."},
      {"client-output-buffer-limit", When::kShared,
       "normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60", OutputBufferLimitValue(),
       "`class hard soft seconds`, repeated. A client is closed when its unread replies exceed the "
       "hard limit, or the soft one for so long. 0 means no limit."},
      {"maxmemory-clients", When::kShared, "0", MaxmemoryClientsValue(),
       "Memory of all clients together, as a size or a percentage of `maxmemory`. Beyond it the "
       "largest are closed. 0 means no limit."},
      {"search-default-dialect", When::kShared, "1",
       IntegerKind{&Settings::search_default_dialect, 1, 4},
       "Dialect of the search queries that name none."},
      {"tracking-table-max-keys", When::kShared, "1000000",
       IntegerKind{&Settings::tracking_table_max_keys, 0, INT64_MAX},
       "Keys remembered for `CLIENT TRACKING`. 0 means no limit."},
      {"notify-keyspace-events", When::kShared, "", NotifyEventsValue(),
       "Which key events are published, in the letters of Redis: `KEA` for nearly all, `Ex` for "
       "expiry."},
      {"databases", When::kAtStart, "16", IntegerKind{&Settings::databases, 1, kDatabasesMax},
       "Number of databases. Keys in higher ones are kept, and reappear when it is raised."},
  };
}

std::vector<Setting> AccessRows() {
  return {
      {"protected-mode", When::kAnyTime, "yes", BoolKind{&Settings::protected_mode},
       "Accept only clients on this machine while the user `default` has no password."},
      {"requirepass", When::kAnyTime, "", TextKind{&Settings::requirepass},
       "Password of the user `default`, as whom clients start."},
      {"user",
       When::kAtStart,
       "",
       UsersValue(),
       "A user and its ACL rules, one line each: `user alice on >secret ~cache:* +@read`.",
       {},
       /*only_in_files=*/true},
      {"aclfile", When::kAtStart, "", TextKind{&Settings::aclfile},
       "File with `user` lines, for `ACL LOAD` and `ACL SAVE`. Excludes `user` lines in the "
       "configuration."},
      {"acllog-max-len", When::kShared, "128", IntegerKind{&Settings::acllog_max_len, 0, INT64_MAX},
       "Entries that `ACL LOG` keeps."},
      {"acl-pubsub-default", When::kShared, "resetchannels",
       Enum<&Settings::acl_pubsub_default>(kAclPubsubDefaults),
       "Whether new users may use all channels or none."},
      {"rename-command",
       When::kAtStart,
       "",
       RenamedCommandsValue(),
       "A command and its new name, one line each. An empty name disables the command. Prefer ACL "
       "rules.",
       {},
       /*only_in_files=*/true},
      {"enable-debug-command", When::kAtStart, "local",
       Enum<&Settings::enable_debug_command>(kEnableDebugCommands),
       "Which clients may call `DEBUG`. `local` means those on this machine."},
  };
}

std::vector<Setting> TlsRows() {
  return {
      {"tls-port", When::kAtStartHere, "0", IntegerKind{&Settings::tls_port, 0, 65535},
       "Port for clients that use TLS. 0 turns it off. With `port 0` it is the only one."},
      {"tls-cert-file", When::kAnyTime, "", TextKind{&Settings::tls_cert_file},
       "The server's certificate chain, in PEM format."},
      {"tls-key-file", When::kAnyTime, "", TextKind{&Settings::tls_key_file},
       "Private key of that certificate, in PEM format."},
      {"tls-key-file-pass", When::kAnyTime, "", TextKind{&Settings::tls_key_file_pass},
       "Passphrase of `tls-key-file`."},
      {"tls-client-cert-file", When::kAnyTime, "", TextKind{&Settings::tls_client_cert_file},
       "Certificate for outgoing connections. If empty, `tls-cert-file` is used."},
      {"tls-client-key-file", When::kAnyTime, "", TextKind{&Settings::tls_client_key_file},
       "Private key of `tls-client-cert-file`."},
      {"tls-client-key-file-pass", When::kAnyTime, "",
       TextKind{&Settings::tls_client_key_file_pass}, "Passphrase of `tls-client-key-file`."},
      {"tls-ca-cert-file", When::kAnyTime, "", TextKind{&Settings::tls_ca_cert_file},
       "Authorities that sign the certificates of clients and peers."},
      {"tls-ca-cert-dir", When::kAnyTime, "", TextKind{&Settings::tls_ca_cert_dir},
       "Directory of such authorities, prepared with `openssl rehash`."},
      {"tls-auth-clients", When::kAnyTime, "yes",
       Enum<&Settings::tls_auth_clients>(kTlsAuthClients),
       "Whether clients must present a certificate."},
      {"tls-cluster", When::kAtStartHere, "no", BoolKind{&Settings::tls_cluster},
       "Use TLS between nodes, with certificates on both sides."},
      {"tls-replication", When::kAtStartHere, "no", BoolKind{&Settings::tls_replication},
       "Connect to the master with TLS. In a cluster, turns on `tls-cluster`."},
      {"tls-protocols", When::kAnyTime, "", TlsProtocolsValue(),
       "`TLSv1.2`, `TLSv1.3` or both. Empty means both."},
      {"tls-ciphers", When::kAnyTime, "", TextKind{&Settings::tls_ciphers},
       "OpenSSL cipher list for TLS 1.2."},
      {"tls-ciphersuites", When::kAnyTime, "", TextKind{&Settings::tls_ciphersuites},
       "OpenSSL cipher suites for TLS 1.3."},
      {"tls-prefer-server-ciphers", When::kAnyTime, "no",
       BoolKind{&Settings::tls_prefer_server_ciphers},
       "Choose a cipher in the server's order instead of the client's."},
      {"tls-session-caching", When::kAnyTime, "yes", BoolKind{&Settings::tls_session_caching},
       "Let clients resume TLS sessions."},
  };
}

std::vector<Setting> ProcessRows() {
  return {
      {"profile", When::kAtStart, "store", Enum<&Settings::profile>(kProfiles),
       "`cache` changes the defaults of other settings: the server fits its container, evicts, and "
       "keeps nothing on disk."},
      {"threads", When::kAtStart, "1", ThreadsValue<&Settings::threads>(),
       "In a cluster, the threads run their partitions in parallel. `auto` follows the CPU limit "
       "in a cluster, up to 8, and is 1 on a single server. Any restart may change it."},
      {"io-threads", When::kAtStart, "auto", ThreadsValue<&Settings::io_threads>(),
       "The threads that receive and send for clients, including the main one. The others start "
       "when it is busy. `auto` is one less than the CPU limit, up to 9, and at least `threads`."},
      {"io-threads-always-active", When::kAtStart, "no",
       BoolKind{&Settings::io_threads_always_active},
       "Use all `io-threads` at any load. It is for tests and measurements."},
      {"io-uring", When::kAtStart, "yes", BoolKind{&Settings::io_uring},
       "Serve many clients with one system call, if the system allows io_uring. `INFO` shows the "
       "outcome as `io_uring_active`."},
      {"daemonize", When::kAtStart, "no", BoolKind{&Settings::daemonize},
       "Run in the background, unless systemd supervises the server."},
      {"supervised", When::kAtStart, "no", Enum<&Settings::supervised>(kSupervised),
       "Tell systemd when the server is ready and when it stops. `auto` does so if systemd "
       "listens. `upstart` sends nothing."},
      {"pidfile", When::kAtStart, "", TextKind{&Settings::pidfile},
       "File for the process id. None is written unless it is named."},
      {"shutdown-on-sigint", When::kAnyTime, "default",
       ShutdownValue<&Settings::shutdown_on_sigint>(),
       "What SIGINT does: `default`, or options of `SHUTDOWN` (`save`, `nosave`, `now`, `force`)."},
      {"shutdown-on-sigterm", When::kAnyTime, "default",
       ShutdownValue<&Settings::shutdown_on_sigterm>(),
       "What SIGTERM does, written as for `shutdown-on-sigint`."},
      {"oom-score-adj", When::kAnyTime, "no", OomScoreAdjValue(),
       "Adjust the kernel's OOM score of the process: `no`, `yes`, `relative` or `absolute`."},
      {"oom-score-adj-values", When::kAnyTime, "0 200 800", OomScoreAdjValuesValue(),
       "Three scores for `oom-score-adj`. Only the first is used."},
      {"server_cpulist", When::kAtStart, "", CpuListValue<&Settings::server_cpulist>(),
       "Processors for the shards, such as `0,2-4`. Empty means any.", "server-cpulist"},
      {"bio_cpulist", When::kAtStart, "", CpuListValue<&Settings::bio_cpulist>(),
       "Processors for the threads that write the write-ahead log and free memory.", "bio-cpulist"},
      {"bgsave_cpulist", When::kAtStart, "", CpuListValue<&Settings::bgsave_cpulist>(),
       "Processors for the thread that writes checkpoints.", "bgsave-cpulist"},
  };
}

std::vector<Setting> LoggingRows() {
  return {
      {"loglevel", When::kAnyTime, "notice", Enum<&Settings::loglevel>(kLogLevels),
       "Least important messages to log. `verbose` equals `notice`."},
      {"logfile", When::kAtStart, "", TextKind{&Settings::logfile},
       "File for messages, instead of standard output. It may be moved or truncated at any time. A "
       "new node opens it only after `cluster-join` has admitted the node."},
      {"syslog-enabled", When::kAtStart, "no", BoolKind{&Settings::syslog_enabled},
       "Send messages to syslog as well."},
      {"syslog-ident", When::kAtStart, "redis", TextKind{&Settings::syslog_ident},
       "Program name in syslog."},
      {"syslog-facility", When::kAtStart, "local0",
       Enum<&Settings::syslog_facility>(kSyslogFacilities), "Facility in syslog."},
      {"slowlog-log-slower-than", When::kShared, "10000",
       IntegerKind{&Settings::slowlog_log_slower_than, -1, INT64_MAX},
       "Microseconds from which `SLOWLOG` records a command. -1 records none.",
       "commandlog-execution-slower-than"},
      {"slowlog-max-len", When::kShared, "128",
       IntegerKind{&Settings::slowlog_max_len, 0, INT64_MAX}, "Entries that `SLOWLOG` keeps.",
       "commandlog-slow-execution-max-len"},
      {"commandlog-request-larger-than", When::kShared, "1048576",
       IntegerKind{&Settings::commandlog_request_larger_than, -1, INT64_MAX},
       "Bytes of a request from which `COMMANDLOG` records it. -1 records none."},
      {"commandlog-large-request-max-len", When::kShared, "128",
       IntegerKind{&Settings::commandlog_large_request_max_len, 0, INT64_MAX},
       "Large requests that `COMMANDLOG` keeps."},
      {"commandlog-reply-larger-than", When::kShared, "1048576",
       IntegerKind{&Settings::commandlog_reply_larger_than, -1, INT64_MAX},
       "Bytes of a reply from which `COMMANDLOG` records its command. -1 records none."},
      {"commandlog-large-reply-max-len", When::kShared, "128",
       IntegerKind{&Settings::commandlog_large_reply_max_len, 0, INT64_MAX},
       "Commands with large replies that `COMMANDLOG` keeps."},
      {"latency-monitor-threshold", When::kShared, "0",
       IntegerKind{&Settings::latency_monitor_threshold, 0, INT64_MAX},
       "Milliseconds from which `LATENCY` records an event. 0 records none."},
      {"latency-tracking", When::kShared, "yes", BoolKind{&Settings::latency_tracking},
       "Keep a histogram of each command's run time."},
      {"latency-tracking-info-percentiles", When::kShared, "50 99 99.9", PercentilesValue(),
       "Percentiles that `INFO latencystats` shows."},
      {"report-prefixes", When::kShared, "", ReportPrefixesValue(),
       "Up to 32 key prefixes that get their own metrics, and their own rows in `CACHE.REPORT "
       "PREFIXES`."},
  };
}

}  // namespace server::setting_rows
