// The settings of Redis's replication protocol.
#include <vector>

#include "server/platform/config/setting_rows.h"
#include "server/platform/config/special_values.h"

namespace server::setting_rows {

std::vector<Setting> ReplicationRows() {
  return {
      {"replicaof", When::kAtStart, "", ReplicaOfValue(),
       "`host port` of the Redis or Valkey that this single server follows, or `no one`. "
       "`REPLICAOF` changes it.",
       "slaveof"},
      {"masterauth", When::kAnyTime, "", TextKind{&Settings::masterauth}, "Password at the master.",
       "primaryauth"},
      {"masteruser", When::kAnyTime, "", TextKind{&Settings::masteruser},
       "User at the master. It needs `+psync +replconf`.", "primaryuser"},
      {"replica-read-only", When::kAnyTime, "yes", BoolKind{&Settings::replica_read_only},
       "Refuse clients' writes while following a master. With `no`, keys that clients write here "
       "stay in memory after they expire.",
       "slave-read-only"},
      {"replica-serve-stale-data", When::kAnyTime, "yes",
       BoolKind{&Settings::replica_serve_stale_data},
       "Answer reads while the link to the master is down, instead of `MASTERDOWN`.",
       "slave-serve-stale-data"},
      {"replica-priority", When::kAnyTime, "100",
       IntegerKind{&Settings::replica_priority, 0, kIntMax},
       "Redis's Sentinel prefers replicas with a lower number, and never promotes one with 0. Raft "
       "ignores it.",
       "slave-priority"},
      {"replica-announced", When::kAnyTime, "yes", BoolKind{&Settings::replica_announced},
       "Whether Redis's Sentinel shows this replica to clients."},
      {"replica-announce-ip", When::kAnyTime, "", TextKind{&Settings::replica_announce_ip},
       "Address that the master lists for this replica. Clusters use `cluster-announce-ip`.",
       "slave-announce-ip"},
      {"replica-announce-port", When::kAnyTime, "0",
       IntegerKind{&Settings::replica_announce_port, 0, UINT16_MAX},
       "Port that the master lists for this replica. 0 means the real one.", "slave-announce-port"},
      {"repl-timeout", When::kShared, "60", IntegerKind{&Settings::repl_timeout, 1, kIntMax},
       "Seconds of silence that end the link to a master or replica."},
      {"repl-ping-replica-period", When::kShared, "10",
       IntegerKind{&Settings::repl_ping_replica_period, 1, kIntMax},
       "Seconds between keep-alives to replicas.", "repl-ping-slave-period"},
      {"repl-backlog-size", When::kShared, "1mb",
       MemoryKind{&Settings::repl_backlog_size, 0, INT64_MAX},
       "Recent changes that stay in memory for replicas that reconnect. Older ones come from the "
       "log."},
      {"repl-backlog-ttl", When::kShared, "3600",
       IntegerKind{&Settings::repl_backlog_ttl, 0, INT64_MAX},
       "Seconds for which replicas can resume after the last one has left. 0 means no limit."},
      {"repl-search-indexes", When::kShared, "yes", BoolKind{&Settings::repl_search_indexes},
       "Send replicas the commands that define and drop search indexes. A Redis without search "
       "logs them as errors, or stops if its `propagation-error-behavior` is not `ignore`."},
      {"min-replicas-max-lag", When::kShared, "10",
       IntegerKind{&Settings::min_replicas_max_lag, 0, kIntMax},
       "Seconds after its last acknowledgement for which a single server's replica counts for "
       "`min-replicas-to-write`. 0 means no limit.",
       "min-slaves-max-lag"},
  };
}

}  // namespace server::setting_rows
