#include "server/commands/cluster/cluster_commands.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "discovery/slots.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/commands/cluster/cluster_view.h"
#include "server/commands/docs/help.h"
#include "server/commands/overview/node_names.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

// Decides cluster_state.
bool IsUp(const Topology& topology, const SlotCounts& counts, bool full_coverage) {
  if (!topology.formed || counts.leaderless == counts.assigned) return false;
  return counts.leaderless == 0 || !full_coverage;
}

std::function<void(std::string error)> OkOrError(SessionCall& call) {
  return
      [answer = call.session.Defer()](const std::string& error) { answer(OkOrErrorReply(error)); };
}

// The third argument is the request's value.
void Resize(SessionCall& call, ResizeRequest::Kind kind) {
  const std::optional<uint32_t> value = base::ParseNumber<uint32_t>(call.args[2]);
  if (!value) return call.reply.Error("ERR value is not an integer or out of range");
  call.node.membership.Resize({.kind = kind, .value = *value}, OkOrError(call));
}

}  // namespace

bool RequireCluster(SessionCall& call) {
  // Clients switch to their cluster mode if CLUSTER INFO, NODES or SLOTS succeeds.
  if (call.node.settings().cluster_enabled && call.command.Has(kAllowOneRedis)) return true;
  if (call.sees_cluster() && call.node.state.partition_map.home().rules.empty()) return true;
  call.reply.Error(call.sees_cluster()
                       ? "TRYAGAIN The keys of keep-together are returning to their slots"
                       : "ERR This instance has cluster support disabled");
  return false;
}

void ClusterInfo(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const Topology& topology = *call.node.topology();
  const SlotCounts slots = CountSlots(topology);
  const std::vector<SlotRange> ranges = SlotRanges(topology);
  size_t owners = 0;
  for (const ClusterNode& node : topology.nodes)
    owners += RangesOf(ranges, node.id).empty() ? 0 : 1;
  uint64_t sent = 0;
  uint64_t received = 0;
  for (const LinkStatus& link : call.node.cluster_status.PeerLinks()) {
    sent += link.messages_sent;
    received += link.messages_received;
  }

  std::string text;
  const auto line = [&text](std::string_view name, const std::string& value) {
    text.append(name).append(":").append(value).append("\r\n");
  };
  // Scripts wait for these fields before they send commands, which a loading node would refuse.
  const bool loading = call.node.state.loading();
  const bool up =
      !loading && IsUp(topology, slots, call.node.settings().cluster_require_full_coverage);
  line("cluster_state", up ? "ok" : "fail");
  line("cluster_slots_assigned", std::to_string(slots.assigned));
  line("cluster_slots_ok", std::to_string(loading ? 0 : slots.ok));
  line("cluster_slots_pfail", std::to_string(slots.suspected));
  line("cluster_slots_fail", std::to_string(slots.leaderless));
  line("cluster_known_nodes", std::to_string(topology.nodes.size()));
  line("cluster_size", std::to_string(owners));
  uint64_t epoch = 0;  // No node's epoch exceeds it.
  for (const PartitionPlacement& each : topology.partitions)
    epoch += each.term + topology.map.version();
  line("cluster_current_epoch", std::to_string(std::max(epoch, topology.epoch)));
  line("cluster_my_epoch", std::to_string(EpochOf(topology, topology.self)));
  const RegistryStatus registry = call.node.cluster_status.registry_status();
  line("cluster_registry_revision", std::to_string(registry.revision));
  line("cluster_lost_replicas", std::to_string(registry.lost_replicas));
  line("cluster_unsettled_groups", std::to_string(registry.unsettled_groups));
  line("cluster_partitions_under_replicated", std::to_string(registry.healing.under_replicated));
  line("cluster_partitions_at_risk", std::to_string(registry.healing.at_risk));
  line("cluster_healing", std::string(WordOf(registry.healing.state)));
  line("cluster_partitions", std::to_string(topology.formed ? topology.map.partitions() : 0));
  line("cluster_slot_moves", std::to_string(registry.slot_moves));
  line("cluster_stats_messages_sent", std::to_string(sent));
  line("cluster_stats_messages_received", std::to_string(received));
  const ClusterNode* self = topology.Find(topology.self);
  line("cluster_node_unfit", std::string(WordOf(self == nullptr ? Unfit::kNo : self->unfit)));
  line("total_cluster_links_buffer_limit_exceeded", "0");
  call.reply.Verbatim(text, "txt");
}

void ClusterMyId(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const Topology& topology = *call.node.topology();
  const ClusterNode* self = topology.Find(topology.self);
  call.reply.Bulk(self != nullptr ? self->name : "");
}

void ClusterKeySlot(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.reply.Integer(discovery::SlotOf(call.args[2]));
}

void ClusterLinks(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const Topology& topology = *call.node.topology();
  std::vector<std::pair<LinkStatus, const ClusterNode*>> links;
  for (const LinkStatus& link : call.node.cluster_status.PeerLinks()) {
    const ClusterNode* peer = topology.Find(link.peer);
    if (peer != nullptr) links.emplace_back(link, peer);
  }
  call.reply.Array(links.size());
  for (const auto& [link, peer] : links) {
    call.reply.Map(6);
    call.reply.Bulk("direction");
    call.reply.Bulk(link.outgoing ? "to" : "from");
    call.reply.Bulk("node");
    call.reply.Bulk(peer->name);
    call.reply.Bulk("create-time");
    call.reply.Integer(link.created_ms);
    call.reply.Bulk("events");
    call.reply.Bulk(link.queued_bytes > 0 ? "rw" : "r");
    call.reply.Bulk("send-buffer-allocated");
    call.reply.Integer(static_cast<int64_t>(link.queued_bytes));
    call.reply.Bulk("send-buffer-used");
    call.reply.Integer(static_cast<int64_t>(link.queued_bytes));
  }
}

// Every node is a master, so there are no replicas to list. CLUSTER SLOTS shows the followers.
void ClusterReplicas(SessionCall& call) {
  if (!RequireCluster(call) || !overview::FindNamedNode(call, call.args[2])) return;
  call.reply.Array(0);
}

// Each node detects failures on its own and sends no failure reports.
void ClusterCountFailureReports(SessionCall& call) {
  if (!RequireCluster(call) || !overview::FindNamedNode(call, call.args[2])) return;
  call.reply.Integer(0);
}

// The state that Redis would save is already in the logs.
void ClusterSaveConfig(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.reply.Ok();
}

void ClusterPlacementIsOurs(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.reply.Error("ERR " + UpperName(call.command.name) +
                   " is not supported: nodes find each other by discovery, and slots are placed by "
                   "partitions; set seeds, partitions and replication-factor");
}

void ClusterFailover(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.reply.Error(
      "ERR CLUSTER FAILOVER is not supported: Raft elects the leader of every partition by itself; "
      "FAILOVER makes a node hand its partitions over");
}

// The node's replicas move to other nodes first. Unlike in Redis, the command therefore takes a
// while. It needs to be sent to one node only. With FORCE, nothing moves first.
void ClusterForget(SessionCall& call) {
  if (!RequireCluster(call)) return;
  if (call.args.size() > 3) {
    if (!base::EqualsIgnoreCase(call.args.back(), "force")) {
      return call.reply.Error("ERR syntax error, try CLUSTER FORGET node-id [node-id ...] FORCE");
    }
    std::vector<std::string> ids;
    for (const std::string_view name : call.args.subspan(2, call.args.size() - 3)) {
      std::optional<std::string> id = overview::IdOfNamedNode(call, name);
      if (!id) return;
      ids.push_back(std::move(*id));
    }
    return call.node.membership.GiveUp(std::move(ids), [answer = call.session.Defer()](
                                                           const MembershipApi::GivenUp& result) {
      answer(result.error.empty() ? "+OK " + result.loss + "\r\n" : OkOrErrorReply(result.error));
    });
  }
  if (const auto id = overview::IdOfNamedNode(call, call.args[2]))
    call.node.membership.Forget(*id, OkOrError(call));
}

void ClusterMaintenance(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const std::optional<uint32_t> seconds =
      base::EqualsIgnoreCase(call.args[2], "off") ? 0 : base::ParseNumber<uint32_t>(call.args[2]);
  if (!seconds) return call.reply.Error("ERR syntax error, try CLUSTER MAINTENANCE seconds|OFF");
  call.node.membership.Maintain(*seconds, OkOrError(call));
}

void ClusterHelp(SessionCall& call) {
  if (RequireCluster(call)) Help(call);
}

void ClusterAdmit(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const ClientOrigin& origin = call.session.origin;
  if (origin.unix_socket) return call.reply.Error("ERR A node must ask over TCP");
  call.node.membership.Admit(
      {.caller = ClientOrigin::HostOf(origin.address), .local_host = origin.LocalHost()},
      call.session.Defer());
}

// Replies once the node holds no replica. It stays a member until CLUSTER FORGET removes it.
void ClusterDrain(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const bool waits = call.args.size() == 3;
  if (!waits && (call.args.size() > 4 || !base::EqualsIgnoreCase(call.args[3], "nowait")))
    return call.reply.Error("ERR syntax error, try CLUSTER DRAIN node-id [NOWAIT]");
  if (const auto id = overview::IdOfNamedNode(call, call.args[2])) {
    call.node.membership.Drain(
        *id, waits ? MembershipApi::Until::kDrained : MembershipApi::Until::kBegun,
        OkOrError(call));
  }
}

void ClusterUndrain(SessionCall& call) {
  if (!RequireCluster(call)) return;
  if (const auto id = overview::IdOfNamedNode(call, call.args[2]))
    call.node.membership.Undrain(*id, OkOrError(call));
}

// These three reply once the registry has the request. The data moves afterwards.
void ClusterPartitions(SessionCall& call) {
  if (!RequireCluster(call)) return;
  if (!base::EqualsIgnoreCase(call.args[2], "auto"))
    return Resize(call, ResizeRequest::Kind::kPartitions);
  call.node.membership.Resize({.kind = ResizeRequest::Kind::kAutomatic}, OkOrError(call));
}

void ClusterIsolate(SessionCall& call) {
  if (!RequireCluster(call)) return;
  if (call.args.size() == 3) return Resize(call, ResizeRequest::Kind::kIsolate);
  if (call.args.size() > 4 || !base::EqualsIgnoreCase(call.args[3], "off"))
    return call.reply.Error("ERR syntax error, try CLUSTER ISOLATE slot [OFF]");
  Resize(call, ResizeRequest::Kind::kRejoin);
}

void ClusterReplicationFactor(SessionCall& call) {
  if (RequireCluster(call)) Resize(call, ResizeRequest::Kind::kReplicationFactor);
}

void ClusterRebalance(SessionCall& call) {
  if (!RequireCluster(call)) return;
  if (!base::EqualsIgnoreCase(call.args[2], "status")) {
    return call.reply.Error("ERR syntax error, try CLUSTER REBALANCE STATUS");
  }
  call.node.cluster_status.RebalanceStatus(
      [version = call.session.resp_version,
       answer = call.session.Defer()](const std::string& text) {
        std::string reply;
        resp::Writer(reply, version).Verbatim(text, "txt");
        answer(std::move(reply));
      });
}

}  // namespace server::commands
