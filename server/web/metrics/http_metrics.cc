// /metrics: this node's statistics in the format of Prometheus.
#include <sys/resource.h>

#include <array>

#include "server/commands/overview/overview_api.h"
#include "server/http/protocol/exposition.h"
#include "server/info/memory_use.h"
#include "server/platform/config/version.h"
#include "server/platform/io/process_memory.h"
#include "server/shard/shard.h"
#include "server/web/http_server.h"
#include "server/web/metrics/http_metrics_keys.h"

namespace server {
namespace {

using http::Exposition;
using Type = Exposition::Type;
using Reports = Probes::Reports;

double Seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

void Times(const Histogram& times, std::initializer_list<http::Label> labels, Exposition& out) {
  std::array<uint64_t, Histogram::kBuckets> counts{};
  std::array<double, Histogram::kBuckets - 1> bounds{};
  for (size_t i = 0; i < counts.size(); ++i) counts[i] = times.count(i);
  for (size_t i = 0; i < bounds.size(); ++i) {
    bounds[i] = static_cast<double>(Histogram::BoundNs(i)) / 1e9;
  }
  out.Buckets(counts, bounds, static_cast<double>(times.sum_ns()) / 1e9, labels);
}

void Process(Exposition& out) {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  out.Begin(Type::kCounter, "process_cpu_seconds_total", "CPU time, of user and system.");
  out.Sample(Seconds(usage.ru_utime) + Seconds(usage.ru_stime));
  out.Gauge("process_resident_memory_bytes", "Resident memory of the process.",
            static_cast<double>(ResidentBytes()));
  out.Gauge("memory_allocated_bytes", "Memory that the allocator has given out.",
            static_cast<double>(ReadAllocatorMemory().allocated));
}

void OverviewMetrics(const overview::Gauges& gauges, Exposition& out) {
  out.Gauge("partitions_lost",
            "Partitions that have lost data against their settings, until that is acknowledged.",
            static_cast<double>(gauges.losses.emptied.size() + gauges.losses.recovered.size()));
  out.Begin(Type::kGauge, "task_idle_seconds",
            "Longest time for which unfinished work of this kind has not advanced here.");
  for (size_t kind = 0; kind < std::size(overview::kTaskWords); ++kind) {
    uint64_t idle_ms = 0;
    for (const overview::PendingTask& task : gauges.tasks) {
      if (task.kind == kind) idle_ms = std::max(idle_ms, task.idle_ms);
    }
    out.Sample(idle_ms / 1000, {{"task", overview::kTaskWords[kind]}});
  }
  if (!gauges.continuous_backups.empty()) {
    const auto oldest =
        std::ranges::min(gauges.continuous_backups, {}, &overview::ContinuousBackup::until_ms);
    out.Gauge("continuous_backup_timestamp_seconds",
              "Unix time up to which every continuous backup can restore.",
              static_cast<double>(oldest.until_ms) / 1e3);
  }
  const std::optional<overview::Backup>& backup = gauges.backup;
  if (!backup) return;
  out.Gauge("last_backup_timestamp_seconds", "Unix time of the last recorded backup.",
            static_cast<double>(backup->time_ms) / 1e3);
  out.Gauge("last_backup_size_bytes", "Size of that backup.", static_cast<double>(backup->bytes));
}

void Threads(const ShardGroup& shards, Exposition& out) {
  const auto seconds = [](const Counter& ms) { return static_cast<double>(ms.total()) / 1e3; };
  out.Begin(Type::kCounter, "event_loop_busy_seconds_total",
            "Time in which this event loop has not waited, including its background work.");
  for (const auto& shard : shards)
    out.Sample(seconds(shard->stats().loop_busy_ms), {{"thread", std::to_string(shard->index())}});
  out.Begin(Type::kCounter, "io_threads_busy_seconds_total",
            "Time in which the I/O threads have not waited, added up.");
  out.Sample(seconds(shards[0].stats().io_threads_busy_ms));
  out.Gauge("io_threads", "I/O threads that are in use.",
            static_cast<double>(shards.Sum(&ShardStats::io_threads)));
}

struct Total {
  std::string_view name;
  std::string_view help;
  Counter ShardStats::*counter;
};

constexpr Total kTotals[] = {
    {"connections_received_total", "Clients that connected.", &ShardStats::connections_received},
    {"connections_rejected_total", "Clients that were not let in.",
     &ShardStats::connections_rejected},
    {"commands_total", "Commands that ran.", &ShardStats::commands},
    {"error_replies_total", "Replies that are errors.", &ShardStats::errors},
    {"moved_replies_total", "Replies that sent a client to another node.", &ShardStats::moved},
    {"network_input_bytes_total", "Bytes read from clients.", &ShardStats::input_bytes},
    {"network_output_bytes_total", "Bytes sent to clients.", &ShardStats::output_bytes},
    {"expired_keys_total", "Keys deleted because their time was over.", &ShardStats::expired_keys},
    {"evicted_keys_total", "Keys deleted to stay within maxmemory.", &ShardStats::evicted_keys},
    {"evicted_clients_total", "Clients closed to stay within maxmemory-clients.",
     &ShardStats::evicted_clients},
    {"keyspace_hits_total", "Lookups of keys that were there.", &ShardStats::keyspace_hits},
    {"keyspace_misses_total", "Lookups of keys that were not.", &ShardStats::keyspace_misses},
    {"raft_elections_won_total", "Leaderships of groups that began on this node.",
     &ShardStats::elections_won},
    {"wal_writes_total", "Rounds of writing logs.", &ShardStats::log_writes},
    {"checkpoints_total", "Checkpoints of partitions that were completed.",
     &ShardStats::checkpoints},
    {"checkpoint_failures_total", "Checkpoints of partitions that failed.",
     &ShardStats::checkpoint_failures},
    {"verify_passes_total", "Comparisons of the replicas of a partition.",
     &ShardStats::verify_passes},
    {"verify_mismatches_total", "Ranges of slots in which replicas were found to differ.",
     &ShardStats::verify_mismatches},
    {"verify_silent_replicas_total", "Replicas that did not take part in a comparison.",
     &ShardStats::verify_silent},
};

void Databases(const Reports& reports, Exposition& out) {
  std::map<int, ShardReport::DatabaseReport> databases;
  databases[0];  // Database 0 is reported even if it is empty.
  for (const auto& report : reports) {
    for (const auto& [index, own] : report->databases) {
      databases[index].keys += own.keys;
      databases[index].expiring += own.expiring;
    }
  }
  out.Begin(Type::kGauge, "keys", "Keys in the partitions with a replica here.");
  for (const auto& [index, own] : databases) {
    out.Sample(own.keys, {{"db", std::to_string(index)}});
  }
  out.Begin(Type::kGauge, "keys_expiring", "Those of them that have a time to live.");
  for (const auto& [index, own] : databases) {
    out.Sample(own.expiring, {{"db", std::to_string(index)}});
  }
}

void Commands(const Reports& reports, Exposition& out) {
  std::map<std::string_view, CommandStat> commands;
  for (const auto& report : reports) {
    for (const CommandStat& own : report->commands) {
      CommandStat& sum = commands[own.command->name];
      sum.rejected += own.rejected;
      sum.failed += own.failed;
      sum.times.Add(own.times);
    }
  }
  out.Begin(Type::kHistogram, "command_duration_seconds",
            "Time that a command took on the thread of its client, without waiting for its commit; "
            "commands that came together have equal shares.");
  for (const auto& [name, stat] : commands) Times(stat.times, {{"command", name}}, out);
  Histogram replies;
  for (const auto& report : reports) replies.Add(report->reply_times);
  out.Begin(Type::kHistogram, "request_duration_seconds",
            "Time from reading a command to sending its reply; without commands that block.");
  Times(replies, {}, out);
  out.Begin(Type::kCounter, "commands_failed_total", "Commands that ran and gave an error.");
  for (const auto& [name, stat] : commands) out.Sample(stat.failed, {{"command", name}});
  out.Begin(Type::kCounter, "commands_rejected_total", "Commands that were refused unseen.");
  for (const auto& [name, stat] : commands) out.Sample(stat.rejected, {{"command", name}});
}

void UserMetrics(const std::vector<UserUsage>& users, Exposition& out) {
  const auto family = [&](Type type, std::string_view name, std::string_view help, auto read) {
    out.Begin(type, name, help);
    for (const UserUsage& each : users) out.Sample(read(each), {{"user", each.user}});
  };
  family(Type::kCounter, "user_commands_total", "Commands that the user's clients have sent.",
         [](const UserUsage& each) { return each.total.commands; });
  family(Type::kCounter, "user_command_seconds_total", "Time that these commands took to run.",
         [](const UserUsage& each) { return static_cast<double>(each.total.ns) / 1e9; });
  family(Type::kCounter, "user_input_bytes_total", "Bytes read from the user's clients.",
         [](const UserUsage& each) { return each.total.input_bytes; });
  family(Type::kCounter, "user_output_bytes_total", "Bytes sent to the user's clients.",
         [](const UserUsage& each) { return each.total.output_bytes; });
  family(Type::kCounter, "user_error_replies_total", "Replies to the user that are errors.",
         [](const UserUsage& each) { return each.total.errors; });
  family(Type::kGauge, "user_connections", "Clients that are logged in as the user.",
         [](const UserUsage& each) { return each.connections; });
  family(Type::kCounter, "user_closed_connections_total", "Clients of the user that have left.",
         [](const UserUsage& each) { return each.closed_connections; });
}

void Logs(const Reports& reports, Exposition& out) {
  Histogram syncs;
  Histogram gates;
  uint64_t failed = 0;
  for (const auto& report : reports) {
    syncs.Add(report->sync_times);
    gates.Add(report->gate_times);
    failed += report->checkpoint_failed;
  }
  out.Begin(Type::kHistogram, "wal_sync_seconds",
            "Time of a sync of a log, with the write that goes along.");
  Times(syncs, {}, out);
  out.Begin(Type::kHistogram, "commit_wait_seconds",
            "Time for which clients waited until what they were to be told was committed; of "
            "those whose own thread has the partition.");
  Times(gates, {}, out);
  out.Gauge("checkpoints_failing", "Partitions whose last checkpoint failed.",
            static_cast<double>(failed));
}

struct GroupGauge {
  std::string_view name;
  std::string_view help;
  uint64_t (*value)(const PartitionReport& report);
};

constexpr GroupGauge kGroupGauges[] = {
    {"raft_leader", "1 where this node leads the group and serves.",
     [](const PartitionReport& report) -> uint64_t { return report.serving ? 1 : 0; }},
    {"raft_has_leader", "1 where the group's leader is known.",
     [](const PartitionReport& report) -> uint64_t { return report.has_leader ? 1 : 0; }},
    {"raft_voter", "1 where the replica here votes.",
     [](const PartitionReport& report) -> uint64_t { return report.voter ? 1 : 0; }},
    {"raft_term", "The group's term.", [](const PartitionReport& report) { return report.term; }},
    {"raft_last_index", "The last entry of the log here.",
     [](const PartitionReport& report) { return report.last; }},
    {"raft_commit_index", "The last entry that is known here to be committed.",
     [](const PartitionReport& report) { return report.commit; }},
    {"raft_applied_index", "The last entry that was run here.",
     [](const PartitionReport& report) { return report.executed; }},
    {"raft_lag_entries", "Entries that the replica here has still to get or to run.",
     [](const PartitionReport& report) { return report.entries_behind; }},
};

std::string GroupName(const PartitionReport& report) {
  return report.control ? "control" : std::to_string(report.id);
}

void Groups(const Reports& reports, Exposition& out) {
  out.Begin(Type::kGauge, "partition_loaded", "1 where the replica of the group here is loaded.");
  for (const auto& report : reports) {
    for (const PartitionReport& group : report->partitions) {
      out.Sample(uint64_t{group.loaded ? 1U : 0U}, {{"partition", GroupName(group)}});
    }
  }
  for (const GroupGauge& gauge : kGroupGauges) {
    out.Begin(Type::kGauge, gauge.name, gauge.help);
    for (const auto& report : reports) {
      for (const PartitionReport& group : report->partitions) {
        if (group.loaded) out.Sample(gauge.value(group), {{"partition", GroupName(group)}});
      }
    }
  }
}

void Links(const Reports& reports, const Topology& topology, Exposition& out) {
  struct Peer {
    bool connected = false;
    uint64_t queued = 0;
    uint64_t sent = 0;
    uint64_t received = 0;
  };
  std::map<raft::NodeId, Peer> peers;
  for (const ClusterNode& node : topology.nodes) {
    if (node.id != topology.self) peers[node.id].connected = node.connected;
  }
  for (const auto& report : reports) {
    for (const LinkStatus& link : report->links) {
      const auto found = peers.find(link.peer);
      if (found == peers.end()) continue;
      found->second.queued += link.queued_bytes;
    }
    for (const auto& [node, traffic] : report->traffic) {
      const auto found = peers.find(node);
      if (found == peers.end()) continue;
      found->second.sent += traffic.sent;
      found->second.received += traffic.received;
    }
  }
  const auto family = [&](Type type, std::string_view name, std::string_view help,
                          uint64_t (*value)(const Peer&)) {
    out.Begin(type, name, help);
    for (const auto& [id, peer] : peers) {
      out.Sample(value(peer), {{"peer", topology.Find(id)->name}});
    }
  };
  family(Type::kGauge, "peer_connected", "1 where the home shard's link to the node is up.",
         [](const Peer& peer) -> uint64_t { return peer.connected ? 1 : 0; });
  family(Type::kGauge, "peer_queued_bytes", "Bytes that wait to be sent to the node.",
         [](const Peer& peer) { return peer.queued; });
  family(Type::kCounter, "peer_sent_bytes_total", "Bytes sent to the node.",
         [](const Peer& peer) { return peer.sent; });
  family(Type::kCounter, "peer_received_bytes_total", "Bytes received from the node.",
         [](const Peer& peer) { return peer.received; });
}

void Transactions(const Reports& reports, Exposition& out) {
  TransactionStatus status;
  for (const auto& report : reports) status.Add(report->transactions);
  out.Counter("transactions_committed_total",
              "Transactions across partitions that this node has coordinated.",
              status.counts.committed);
  out.Counter("transactions_retried_total", "Attempts that were aborted and repeated.",
              status.counts.retried);
  out.Counter("transactions_uncertain_total", "Transactions that were answered with UNCERTAIN.",
              status.counts.uncertain);
  out.Counter("transactions_recovered_total",
              "Decisions that were fetched for a silent coordinator.", status.counts.recovered);
  out.Gauge("transactions_locking", "Holders of locks in the partitions that this node leads.",
            static_cast<double>(status.locks.holders));
  out.Gauge("transactions_prepared", "Those of them that wait for a decision.",
            static_cast<double>(status.locks.prepared));
  out.Gauge("transactions_oldest_lock_seconds", "Age of the oldest lock.",
            static_cast<double>(status.locks.oldest_ms) / 1e3);
}

using http::Exposition;
using Type = Exposition::Type;

struct PeerGauge {
  Type type;
  std::string_view name;
  std::string_view help;
  double (*value)(const PeerStatus& peer);
};

constexpr PeerGauge kPeerGauges[] = {
    {Type::kGauge, "peer_phi", "How suspicious the peer's silence is (phi-accrual detector).",
     [](const PeerStatus& peer) { return peer.phi; }},
    {Type::kGauge, "peer_suspected", "1 while phi has reached its threshold.",
     [](const PeerStatus& peer) { return peer.suspected ? 1.0 : 0.0; }},
    {Type::kCounter, "peer_suspicions_total", "How often the peer was suspected.",
     [](const PeerStatus& peer) { return static_cast<double>(peer.suspicions); }},
    {Type::kGauge, "peer_silence_seconds", "Since the peer's last heartbeat.",
     [](const PeerStatus& peer) { return static_cast<double>(peer.silent_ms) / 1e3; }},
    {Type::kGauge, "peer_breaker_open", "1 while the circuit breaker is not closed.",
     [](const PeerStatus& peer) {
       return peer.breaker == discovery::CircuitBreaker::State::kClosed ? 0.0 : 1.0;
     }},
    {Type::kCounter, "peer_breaker_opened_total", "How often the circuit breaker opened.",
     [](const PeerStatus& peer) { return static_cast<double>(peer.breaker_opened); }},
};

}  // namespace

std::string HttpServer::MetricsText(const Reports& reports) {
  Exposition out;
  const NodeSummary node = node_.Summary();
  const ShardGroup& shards = home_.group();
  const Settings& settings = home_.settings();
  const Topology& topology = *home_.state().topology;
  const http::ReadyFacts facts = probes_.FactsOf(reports);
  out.Begin(Type::kGauge, "info", "What this is; always 1.");
  out.Sample(uint64_t{1}, {{"version", kVersion},
                           {"node", node.id},
                           {"mode", settings.cluster_enabled ? "cluster" : "standalone"}});
  out.Gauge("uptime_seconds", "Since the process started.", static_cast<double>(node.uptime_s));
  out.Gauge("ready", "1 while /readyz says so.", probes_.Judge(facts).ready ? 1 : 0);
  Process(out);
  out.Gauge("memory_dataset_bytes", "Memory of keys and values.",
            static_cast<double>(shards.Sum(&ShardStats::keyspace_bytes)));
  out.Gauge("memory_max_bytes", "maxmemory; 0 is no limit.",
            static_cast<double>(settings.maxmemory));
  AddMemoryMetrics(shards, settings, out);
  out.Gauge("clients_connected", "Clients of the Redis protocol.",
            static_cast<double>(shards.shared().clients.count()));
  out.Gauge("clients_max", "maxclients, as far as open files allow.",
            static_cast<double>(shards.shared().clients.count_max()));
  out.Gauge("http_connections", "Clients of the HTTP port.",
            static_cast<double>(connections_.size()));
  for (const Total& total : kTotals) {
    uint64_t sum = 0;
    for (const auto& shard : shards) sum += (shard->stats().*total.counter).total();
    out.Counter(total.name, total.help, sum);
  }
  Threads(shards, out);
  Databases(reports, out);
  KeyReport keys;
  for (const auto& report : reports) keys.Add(report->keys);
  WriteKeyMetrics(keys, out);
  Commands(reports, out);
  Logs(reports, out);
  Transactions(reports, out);
  out.Gauge("checkpoint_running", "1 while BGSAVE or SAVE is at work.", node.saves.running ? 1 : 0);
  out.Gauge("checkpoint_last_success_timestamp_seconds",
            "Unix time of the last BGSAVE or SAVE, or of the start.",
            static_cast<double>(node.saves.last_s));
  Groups(reports, out);
  UserMetrics(shards.shared().counters.usages.Read(UserUsages::Since::kStart), out);
  out.Begin(Type::kGauge, "loop_turn_seconds", "Mean time between a shard's looks at the clock.");
  for (size_t i = 0; i < shards.size(); ++i) {
    const auto iteration_ms = static_cast<double>(shards[i].stats().iteration_ms.get());
    out.Sample(iteration_ms / 1e3, {{"shard", std::to_string(i)}});
  }
  out.Gauge("last_save_timestamp_seconds", "Unix time of the last save, as LASTSAVE.",
            static_cast<double>(node.saves.last_s));
  out.Gauge("rdb_file_failed", "1 if the last save could not write the RDB file.",
            node.saves.file_failed ? 1 : 0);
  OverviewMetrics(shards[0].services().overviews->OverviewGauges(), out);
  if (settings.replicaof) {
    out.Gauge("master_link_up", "1 while this replica receives its master's stream.",
              shards.shared().counters.master_link_up ? 1 : 0);
  }
  if (const StandbyState state = shards.shared().counters.standby_state; IsStandby(state)) {
    out.Gauge("standby_following", "1 while this standby can continue from its source's log.",
              state == StandbyState::kFollowing ? 1 : 0);
    out.Gauge("standby_timestamp_seconds", "Unix time up to which this standby has all writes.",
              static_cast<double>(shards.shared().counters.standby_until) / 1e6);
  }
  if (const int64_t expires_s = node.certificate_expires_s; expires_s != 0) {
    out.Gauge("tls_certificate_expiry_timestamp_seconds",
              "Unix time at which the first of this node's certificates ends.",
              static_cast<double>(expires_s));
  }
  if (!settings.cluster_enabled) return out.text();
  out.Gauge("master_service_failing", "1 while this node cannot keep master-service on the master.",
            node.master_service_failing ? 1 : 0);
  out.Gauge("cluster_member", "1 once this node is a member of its cluster.", facts.member ? 1 : 0);
  out.Gauge("cluster_nodes", "Members of the cluster.", static_cast<double>(facts.expected_count));
  out.Gauge("cluster_nodes_connected", "Those of them that are here, this one included.",
            static_cast<double>(facts.connected.size()));
  const RegistryStatus& registry = node.registry;
  out.Gauge("cluster_protocol_version", "The protocol version that all members speak.",
            registry.protocol_version);
  out.Gauge("lost_replicas", "Replicas here that wait to be restored by their peers.",
            static_cast<double>(registry.lost_replicas));
  out.Gauge("unsettled_groups", "Groups whose members are not known to be those that are wanted.",
            static_cast<double>(registry.unsettled_groups));
  out.Gauge("partitions_under_replicated", "Partitions with fewer replicas than wanted.",
            registry.healing.under_replicated);
  out.Gauge("partitions_at_risk", "Partitions that the death of one more node could stop.",
            registry.healing.at_risk);
  Links(reports, topology, out);
  WriteCluster(out);
  return out.text();
}

void HttpServer::Metrics(const http::Request&, Answer answer) {
  probes_.AskShards(ReportKind::kAll, [this, answer = std::move(answer)](const Reports& reports) {
    for (const auto& report : reports) {
      // Sums over fewer shards would look like counter resets.
      if (!report) return answer(http::TextResponse(503, "a shard does not answer"));
    }
    std::string text = MetricsText(reports);
    if (!CanBufferAnswer(text.size())) {
      return answer(http::TextResponse(503, "too much is being read from this node"));
    }
    answer({.status = 200,
            .headers = {{"Content-Type", std::string(Exposition::kContentType)}},
            .body = std::move(text)});
  });
}

void HttpServer::WriteCluster(Exposition& out) const {
  const std::vector<PeerStatus> peers = node_.PeerHealth();
  for (const PeerGauge& row : kPeerGauges) {
    out.Begin(row.type, row.name, row.help);
    for (const PeerStatus& peer : peers) out.Sample(row.value(peer), {{"peer", peer.name}});
  }
  const std::optional<RebalanceStatus> rebalance = node_.Rebalance();
  if (!rebalance) return;
  const auto gauge = [&out](std::string_view name, std::string_view help, uint64_t value) {
    out.Begin(Type::kGauge, name, help);
    out.Sample(value);
  };
  gauge("rebalance_replicas_to_move",
        "Replicas that are to be on a node that has none of the partition.",
        rebalance->progress.to_move);
  gauge("rebalance_replicas_to_drop", "Replicas on nodes that are to have none.",
        rebalance->progress.to_drop);
  gauge("rebalance_partitions_moving", "Partitions whose members are changing.",
        rebalance->progress.moving.size());
  out.Counter("rebalance_sent_bytes_total", "Bytes that this node has sent to move replicas.",
              rebalance->bytes_sent);
}

}  // namespace server
