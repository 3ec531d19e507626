// The settings of clusters.
#include "server/platform/config/key_lists.h"
#include "server/platform/config/setting_rows.h"
#include "server/platform/config/special_values.h"

namespace server::setting_rows {
namespace {

// In the order of the enumerators in settings.h.
constexpr std::string_view kClusterViews[] = {"redis-cluster", "forwarding", "one-redis"};
constexpr std::string_view kDiscoveryKinds[] = {"static", "env", "dns"};
constexpr std::string_view kEndpointTypes[] = {"ip", "hostname", "unknown-endpoint"};
constexpr std::string_view kPipelineOrders[] = {"connection", "partition"};
constexpr std::string_view kReadConsistencies[] = {"lease", "readindex"};

}  // namespace

std::vector<Setting> ClusterRows() {
  return {
      {"cluster-enabled", When::kAtStart, "no", BoolKind{&Settings::cluster_enabled},
       "Run as a node of a cluster."},
      {"cluster-port", When::kAtStart, "0", IntegerKind{&Settings::cluster_port, 0, 65535},
       "Port for other nodes. 0 means `port` + 10000, or `tls-port` + 10000 with `port 0`."},
      {"bootstrap-expect", When::kAtStart, "0", IntegerKind{&Settings::bootstrap_expect, 0, 1000},
       "Nodes that must see each other to form a new cluster. 0 means the number of seeds. "
       "Required with `discovery dns`."},
      {"cluster-allow-join", When::kShared, "no", BoolKind{&Settings::cluster_allow_join},
       "Admit nodes that ask with `cluster-join`. At the start of a single server, `yes` turns it "
       "into a cluster for good."},
      {"cluster-secret", When::kAnyTime, "", SecretsValue(),
       "The secret of the links between nodes, or two with a comma between them. Once all members "
       "have one, no password admits a node."},
      {"cluster-join", When::kAtStart, "", JoinValue(),
       "Members that a new node asks for admission: `host:port,...`, with their ports for "
       "clients."},
      {"partitions", When::kAtStart, "auto", PartitionsValue(),
       "Number of Raft groups that share the keyspace, from 1 to 4096. With `auto` the cluster "
       "chooses. Read when the cluster forms; `CLUSTER PARTITIONS` changes it later. "
       "`CONFIG GET` shows the present number."},
      {"partition-size-max", When::kShared, "1gb",
       MemoryKind{&Settings::partition_size_max, 1 << 20, INT64_MAX},
       "With `partitions auto`, a larger partition is split. One Redis splits only if that lowers "
       "the memory of a node."},
      {"keep-together", When::kShared, "auto", KeepTogetherValue(),
       "Keys that share a partition after one Redis has split: `no`, or up to 32 keys and prefixes "
       "such as `bull:*`. With `auto` among them and `partitions auto`, the cluster learns more."},
      {"replication-factor", When::kAtStart, "3", IntegerKind{&Settings::replication_factor, 1, 9},
       "Replicas of each partition. Read when the cluster forms; `CLUSTER REPLICATION-FACTOR` "
       "changes it later."},
      {"heal-after", When::kShared, "300", IntegerKind{&Settings::heal_after, 0, 31536000},
       "Seconds after which the replicas of a dead node are rebuilt on the others. 0 means never."},
      {"heal-with-misses", When::kShared, "no", BoolKind{&Settings::heal_with_misses},
       "A partition that has lost its majority continues on the surviving nodes, even without its "
       "keys."},
      {"node-zone", When::kAnyTime, "", TextKind{&Settings::node_zone},
       "This node's failure zone, which `INFO` and `HELLO` report as `availability_zone`. A "
       "partition's replicas are placed in different zones if the zones have equally many nodes. "
       "Placement uses the value from the node's start.",
       "availability-zone"},
      {"cluster-view", When::kAnyTime, "redis-cluster",
       Enum<&Settings::cluster_view>(kClusterViews),
       "What clients see. `redis-cluster` answers `MOVED`. `forwarding` shows a cluster too, but "
       "every node accepts every command. `one-redis` hides the cluster; it is fixed at the start, "
       "and changes the defaults to `cluster-enabled yes` and `cluster-election-wait 3000`."},
      {"redis-cluster-port", When::kAtStart, "0",
       IntegerKind{&Settings::redis_cluster_port, 0, 65535},
       "Second port for clients, which shows Redis Cluster and answers `MOVED`. 0 means none. "
       "Needs `cluster-view one-redis`."},
      {"redis-cluster-announce-port", When::kAtStart, "0",
       IntegerKind{&Settings::redis_cluster_announce_port, 0, 65535},
       "Port given to the clients of `redis-cluster-port`. 0 means that port."},
      {"redis-cluster-replica-port", When::kAtStart, "0",
       IntegerKind{&Settings::redis_cluster_replica_port, 0, 65535},
       "Port at which `CLUSTER SLOTS` lists this node as a replica, for clients that allow an "
       "address only one role. 0 means none."},
      {"redis-cluster-tls", When::kAtStart, "no", BoolKind{&Settings::redis_cluster_tls},
       "Speak TLS on `redis-cluster-port` and `redis-cluster-replica-port`, with the certificates "
       "and rules of `tls-port`."},
      {"pipeline-order", When::kShared, "connection",
       Enum<&Settings::pipeline_order>(kPipelineOrders),
       "Where commands are forwarded: all commands of a connection take effect in order, or only "
       "those within each partition, which is cheaper for writes."},
      {"cluster-share-notifications", When::kShared, "no",
       BoolKind{&Settings::cluster_share_notifications},
       "Send keyspace notifications to the subscribers of all nodes, for clients that subscribe on "
       "one. A cluster that forwards always does."},
      {"cluster-follower-reads", When::kShared, "no", BoolKind{&Settings::cluster_follower_reads},
       "As a follower, answer reads from the local replica, which may be behind. `READONLY` does "
       "this for one connection."},
      {"spare-replica-interval-ms", When::kAtStart, "5",
       IntegerKind{&Settings::spare_replica_interval_ms, 0, 100},
       "With one partition, replicas that a majority does not need get their writes in batches, at "
       "about this interval. 0 sends each write to all at once, which costs more CPU."},
      {"read-consistency", When::kShared, "lease",
       Enum<&Settings::read_consistency>(kReadConsistencies),
       "How a leader proves for a read that it still leads: by its lease, or by a round trip to a "
       "majority."},
      {"cluster-election-wait", When::kShared, "1000",
       IntegerKind{&Settings::cluster_election_wait, 0, 60000},
       "Milliseconds that a command waits for a leader before it gets `CLUSTERDOWN`."},
      {"cluster-require-full-coverage", When::kShared, "no",
       BoolKind{&Settings::cluster_require_full_coverage},
       "Refuse all keys while any partition has had no leader for `cluster-election-wait`, instead "
       "of that partition's keys only."},
      {"cluster-allow-reads-when-down", When::kShared, "no",
       BoolKind{&Settings::cluster_allow_reads_when_down},
       "Exempt reads from `cluster-require-full-coverage`."},
      {"min-replicas-to-write", When::kShared, "0",
       IntegerKind{&Settings::min_replicas_to_write, 0, kIntMax},
       "Refuse writes with `NOREPLICAS` while fewer followers answer the leader. A write needs a "
       "majority in any case. A single server counts its Redis replicas.",
       "min-slaves-to-write"},
      {"rebalance-max-moves", When::kShared, "2",
       IntegerKind{&Settings::rebalance_max_moves, 0, 1024},
       "Partitions whose replicas move at a time. 0 stops moves. If nodes differ, the value on the "
       "control group's leader counts."},
      {"rebalance-bandwidth", When::kAnyTime, "100mb",
       MemoryKind{&Settings::rebalance_bandwidth, 0, INT64_MAX},
       "Bytes per second that a node sends to move replicas. 0 means no limit. Restoring lost "
       "replicas is exempt."},
      {"verify-interval", When::kShared, "86400",
       IntegerKind{&Settings::verify_interval, 0, 31536000},
       "Seconds in which each leader compares its replicas once, like `CLUSTER VERIFY`. 0 means "
       "never."},
  };
}

std::vector<Setting> SentinelRows() {
  return {
      {"sentinel-master-name", When::kAtStart, "mymaster",
       TextKind{&Settings::sentinel_master_name},
       "Name by which Sentinel clients ask for the leader. Needs `cluster-view one-redis`."},
      {"sentinel-port", When::kAtStart, "0", IntegerKind{&Settings::sentinel_port, 0, 65535},
       "Port that answers as Redis Sentinel, usually 26379. 0 means none. Needs "
       "`cluster-view one-redis`."},
      {"sentinel-announce-port", When::kAtStart, "0",
       IntegerKind{&Settings::sentinel_announce_port, 0, 65535},
       "Sentinel port given to clients. 0 means `sentinel-port`."},
      {"sentinel-requirepass", When::kAtStart, "", TextKind{&Settings::sentinel_requirepass},
       "Password of the user `default` on `sentinel-port`, where `requirepass` does not apply."},
      {"sentinel-tls", When::kAtStart, "no", BoolKind{&Settings::sentinel_tls},
       "Speak TLS on `sentinel-port`, and send its clients to `tls-port`."},
  };
}

std::vector<Setting> DiscoveryRows() {
  return {
      {"discovery", When::kAtStart, "static", Enum<&Settings::discovery>(kDiscoveryKinds),
       "How nodes find each other: by `seeds`, by environment variables, or by DNS."},
      {"seeds", When::kAtStart, "", SeedsValue(),
       "Cluster ports of the nodes: `host:port,host:port,[ipv6]:port`."},
      {"discovery-dns-service", When::kAtStart, "", TextKind{&Settings::discovery_dns_service},
       "Headless Service that `discovery dns` looks up, with or without its domain."},
      {"discovery-dns-domain", When::kAtStart, "", TextKind{&Settings::discovery_dns_domain},
       "Domain of the Kubernetes cluster, such as `cluster.local`. If empty, the search domains "
       "are used."},
      {"discovery-dns-servers", When::kAtStart, "", DnsServersValue(),
       "DNS servers as `address:port,...`, instead of the system's."},
      {"pod-name", When::kAtStart, "", TextKind{&Settings::pod_name},
       "With `discovery dns`, the start of the announced host name. If empty, `POD_NAME` or "
       "`HOSTNAME`."},
      {"pod-namespace", When::kAtStart, "", TextKind{&Settings::pod_namespace},
       "With `discovery dns`, the namespace in the announced host name. If empty, "
       "`POD_NAMESPACE`."},
      {"master-port", When::kAtStart, "0", IntegerKind{&Settings::master_port, 0, 65535},
       "Port for load balancers, at which every node of one Redis presents itself as the master. "
       "In all else it is like `port`. 0 means none."},
      {"tls-master-port", When::kAtStart, "0", IntegerKind{&Settings::tls_master_port, 0, 65535},
       "Like `master-port`, with the certificates and rules of `tls-port`."},
      {"master-service", When::kAtStart, "", TextKind{&Settings::master_service},
       "A Service of Kubernetes, which the pods of one Redis narrow to the master's pod. Empty "
       "means none. Needs `discovery dns`."},
      {"cluster-announce-ip", When::kAtStartHere, "", TextKind{&Settings::cluster_announce_ip},
       "Address given to clients and peers, instead of the one that peers see."},
      {"cluster-announce-hostname", When::kAtStartHere, "",
       TextKind{&Settings::cluster_announce_hostname}, "Host name given to clients and peers."},
      {"cluster-announce-port", When::kAtStartHere, "0",
       IntegerKind{&Settings::cluster_announce_port, 0, 65535},
       "Port given to clients. 0 means `port`."},
      {"cluster-announce-tls-port", When::kAtStartHere, "0",
       IntegerKind{&Settings::cluster_announce_tls_port, 0, 65535},
       "Port given to TLS clients. 0 means `tls-port`."},
      {"cluster-announce-bus-port", When::kAtStartHere, "0",
       IntegerKind{&Settings::cluster_announce_bus_port, 0, 65535},
       "Port given to peers. 0 means `cluster-port`."},
      {"cluster-preferred-endpoint-type", When::kShared, "ip",
       Enum<&Settings::cluster_preferred_endpoint_type>(kEndpointTypes),
       "How `MOVED` and `CLUSTER SLOTS` name a node."},
  };
}

std::vector<Setting> FailoverRows() {
  return {
      {"election-timeout-ms", When::kAtStart, "500",
       IntegerKind{&Settings::election_timeout_ms, 50, 60000},
       "Silence of a leader after which another is elected. Use the same value on all nodes."},
      {"heartbeat-interval-ms", When::kAtStart, "50",
       IntegerKind{&Settings::heartbeat_interval_ms, 5, 10000},
       "Time between a leader's heartbeats: at most half of `election-timeout-ms`."},
      {"cluster-busy-timeout", When::kAtStart, "60000",
       IntegerKind{&Settings::cluster_busy_timeout, 1000, 86'400'000},
       "Milliseconds that a thread may compute without a break, as in one command or script, "
       "before "
       "its partitions get other leaders."},
      {"phi-threshold", When::kAtStart, "8", IntegerKind{&Settings::phi_threshold, 1, 100},
       "A peer is suspected once the probability of so late a heartbeat is below 10 to the power "
       "of minus this."},
      {"phi-window", When::kAtStart, "200", IntegerKind{&Settings::phi_window, 10, 10000},
       "Heartbeat intervals from which that probability is estimated."},
      {"phi-min-std-deviation-ms", When::kAtStart, "20",
       IntegerKind{&Settings::phi_min_std_deviation_ms, 1, 60000},
       "Least deviation assumed for those intervals. Raise it with `heartbeat-interval-ms`."},
      {"phi-acceptable-pause-ms", When::kAtStart, "150",
       IntegerKind{&Settings::phi_acceptable_pause_ms, 0, 60000},
       "How much later than the mean a heartbeat may be. Raise it with `heartbeat-interval-ms`."},
  };
}

}  // namespace server::setting_rows
