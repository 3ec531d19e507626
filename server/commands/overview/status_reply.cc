#include "server/commands/overview/status_reply.h"

#include <algorithm>

#include "server/commands/overview/map_reply.h"
#include "server/commands/overview/wording.h"

namespace server::overview {
namespace {

constexpr size_t kPartitionsOfFindingMax = 100;

// Each is in the order of its enum.
constexpr std::string_view kSeverityWords[] = {"info", "warning", "critical"};
constexpr std::string_view kViewWords[] = {"redis-cluster", "forwarding", "one-redis"};
constexpr std::string_view kHealthWords[] = {"up", "loading", "stopping", "silent", "down"};
constexpr std::string_view kMembershipWords[] = {"active", "draining", "drained", "leaving",
                                                 "dead"};
constexpr std::string_view kPartitionWords[] = {"ok", "under-replicated", "no-leader"};
constexpr std::string_view kReplicaWords[] = {"leader",  "follower", "unknown",
                                              "joining", "loading",  "down"};

void WriteFinding(const Finding& finding, resp::Writer& out) {
  MapReply map(out);
  map.Text("code", finding.code);
  map.Text("severity", kSeverityWords[static_cast<size_t>(finding.severity)]);
  map.Text("text", finding.text);
  map.Text("remedy", finding.remedy);
  map.Key("nodes").Array(finding.nodes.size());
  for (const size_t node : finding.nodes) out.Integer(static_cast<int64_t>(node));
  const size_t shown = std::min(finding.partitions.size(), kPartitionsOfFindingMax);
  map.Key("partitions").Array(shown);
  for (size_t i = 0; i < shown; ++i) out.Integer(finding.partitions[i]);
}

void WriteRebalancing(const ClusterFacts& cluster, resp::Writer& out) {
  MapReply map(out);
  map.Number("active", cluster.rebalancing() ? 1 : 0);
  map.Number("replicas-to-move", cluster.replicas_to_move);
  map.Number("replicas-to-drop", cluster.replicas_to_drop);
  map.Number("partitions-moving", cluster.moving.size());
  map.Number("slot-moves", cluster.slot_moves);
  map.TextIfSet("waiting", cluster.waiting);
}

void WriteCluster(const Status& status, const Topology& topology, const Settings& settings,
                  resp::Writer& out) {
  const ClusterFacts& cluster = status.cluster;
  MapReply map(out);
  map.Text("mode", status.clustered ? "cluster" : "single");
  map.TextIfSet("id", topology.cluster_id);
  map.TextIfSet("view",
                status.clustered ? kViewWords[static_cast<size_t>(settings.cluster_view)] : "");
  map.Text("profile", status.is_cache ? "cache" : "store");
  map.Number("protocol-version", topology.protocol_version);
  map.Number("self", status.self);
  map.Number("http-tls", settings.http_tls ? 1 : 0);
  map.Number("replication-factor", cluster.replication_factor);
  map.Number("partitions", status.formed ? topology.map.partitions() : 0);
  map.Number("partitions-wanted", cluster.partitions_wanted);
  map.Number("partitions-auto", cluster.partitions_auto ? 1 : 0);
  map.Number("keys", status.keys);
  map.Number("data-bytes", status.data_bytes);
  map.Number("has-majority", status.has_majority ? 1 : 0);
  map.Number("heals-with-misses", status.heals_with_misses ? 1 : 0);
  map.Text("healing", WordOf(cluster.healing.state));
  WriteRebalancing(cluster, map.Key("rebalancing"));
  if (IsStandby(status.standby)) {
    MapReply standby(map.Key("standby"));
    standby.Text("state", WordOf(status.standby));
    standby.Number("until-ms", status.standby_until_ms);
  } else {
    map.Key("standby").Null();
  }
  resp::Writer& list = map.Key("continuous-backups");
  list.Array(cluster.continuous_backups.size());
  for (const ContinuousBackup& each : cluster.continuous_backups) {
    MapReply continuous(list);
    continuous.Text("name", each.name);
    continuous.Number("until-ms", each.until_ms);
  }
  if (!cluster.backup) return map.Key("last-backup").Null();
  MapReply backup(map.Key("last-backup"));
  backup.Number("time-ms", cluster.backup->time_ms);
  backup.Number("bytes", cluster.backup->bytes);
}

void WriteNode(const NodeRow& row, bool clustered, resp::Writer& out) {
  const ClusterNode& node = row.node;
  MapReply map(out);
  const auto reported = [&](std::string_view name, uint64_t NodeFacts::*member) {
    row.facts ? map.Number(name, *row.facts.*member) : map.Key(name).Null();
  };
  const auto reported_if_set = [&](std::string_view name, uint64_t NodeFacts::*member) {
    map.NumberIfSet(name, row.facts ? *row.facts.*member : 0);
  };
  map.Text("id", node.name);
  map.Text("name", row.name);
  map.TextIfSet("host", clustered ? node.host : "");
  map.TextIfSet("hostname", node.hostname);
  map.NumberIfSet("port", static_cast<uint64_t>(node.port));
  map.NumberIfSet("tls-port", static_cast<uint64_t>(node.tls_port));
  reported_if_set("http-port", &NodeFacts::http_port);
  map.NumberIfSet("cluster-port", static_cast<uint64_t>(node.bus_port));
  map.TextIfSet("zone", node.zone);
  map.TextIfSet("version", row.version);
  map.Text("health", kHealthWords[static_cast<size_t>(row.health)]);
  map.Number("reported", row.facts ? 1 : 0);
  map.Text("membership", kMembershipWords[static_cast<size_t>(row.membership)]);
  map.TextIfSet("unfit", row.reachable() && node.unfit != Unfit::kNo ? WordOf(node.unfit) : "");
  map.NumberIfSet("last-heard-ms", row.reachable() ? 0 : static_cast<uint64_t>(node.heard_ms));
  reported("uptime-s", &NodeFacts::uptime_s);
  reported("memory-bytes", &NodeFacts::memory_bytes);
  reported("data-bytes", &NodeFacts::data_bytes);
  reported_if_set("data-limit-bytes", &NodeFacts::data_limit_bytes);
  if (row.facts && !row.facts->tiering.empty()) {
    map.Key("tiering").Bulk(row.facts->tiering);
  } else {
    map.Key("tiering").Null();
  }
  reported_if_set("tiering-limit-bytes", &NodeFacts::tiering_limit_bytes);
  const bool has_disk = row.facts && row.facts->disk_bytes != 0;
  has_disk ? reported("disk-free-bytes", &NodeFacts::disk_free_bytes)
           : map.Key("disk-free-bytes").Null();
  reported_if_set("disk-bytes", &NodeFacts::disk_bytes);
  row.facts ? map.Number("keys", row.keys) : map.Key("keys").Null();
  reported("clients", &NodeFacts::clients);
  reported("commands-per-second", &NodeFacts::commands_per_second);
  for (const auto& [name, figure] :
       {std::pair("event-loop-busy-percent", &BusyFacts::loop_percent),
        std::pair("io-threads", &BusyFacts::io_threads),
        std::pair("io-threads-busy-percent", &BusyFacts::io_threads_percent)}) {
    if (row.facts) {
      map.Number(name, row.facts->busy.*figure);
    } else {
      map.Key(name).Null();
    }
  }
  reported("hits", &NodeFacts::hits);
  reported("misses", &NodeFacts::misses);
  reported("disk-hits", &NodeFacts::disk_hits);
  map.Number("leaders", row.leaders);
  map.Number("replicas", row.replicas);
}

void WritePartition(const Status& status, const discovery::PartitionMap& slots, uint32_t id,
                    resp::Writer& out) {
  const PartitionRow& row = status.partitions[id];
  MapReply map(out);
  map.Number("id", id);
  map.Key("slots").Array(slots.SlotsOf(id).ranges().size());
  for (const discovery::SlotSet::Range& range : slots.SlotsOf(id).ranges()) {
    out.Array(2);
    out.Integer(range.first);
    out.Integer(range.last);
  }
  map.Text("state", kPartitionWords[static_cast<size_t>(row.state)]);
  map.Number("leader", row.leader);
  map.Number("term", row.term);
  row.newest ? map.Number("keys", row.newest->keys) : map.Key("keys").Null();
  row.newest ? map.Number("bytes", row.newest->bytes) : map.Key("bytes").Null();
  map.Key("replicas").Array(row.replicas.size());
  for (const ReplicaRow& each : row.replicas) {
    MapReply replica(out);
    replica.Number("node", each.node);
    replica.Text("state", kReplicaWords[static_cast<size_t>(each.state)]);
    replica.Number("lag", each.lag);
  }
  map.Number("moving", status.cluster.moving.count(id));
  const discovery::SlotMove* planned = slots.MoveOf(id);
  if (planned == nullptr) return map.Key("slot-move").Null();
  MapReply move(map.Key("slot-move"));
  move.Text("kind", KindOf(*planned, slots));
  move.Number("from", planned->from);
  move.Number("to", planned->to);
  move.Number("slots", planned->slots.size());
}

}  // namespace

void WriteStatus(const Status& status, const Topology& topology, const Settings& settings,
                 bool brief, resp::Writer& out) {
  const std::vector<Finding> findings = FindingsOf(status);
  const Severity worst = findings.empty() ? Severity::kInfo : findings.front().severity;
  MapReply map(out);
  map.Text("verdict", worst == Severity::kInfo ? "ok" : kSeverityWords[static_cast<size_t>(worst)]);
  map.Text("summary", SummaryOf(status, findings));
  map.Number("time-ms", status.now_ms);
  map.Key("findings").Array(findings.size());
  for (const Finding& finding : findings) WriteFinding(finding, out);
  WriteCluster(status, topology, settings, map.Key("cluster"));
  map.Key("nodes").Array(status.nodes.size());
  for (const NodeRow& node : status.nodes) WriteNode(node, status.clustered, out);
  const size_t shown = brief ? 0 : status.partitions.size();
  map.Key("partitions").Array(shown);
  for (uint32_t id = 0; id < shown; ++id) WritePartition(status, topology.map, id, out);
  const std::vector<Finding> checklist = ChecklistOf(status);
  map.Key("checklist").Array(checklist.size());
  for (const Finding& finding : checklist) WriteFinding(finding, out);
}

}  // namespace server::overview
