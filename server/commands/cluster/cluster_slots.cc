// CLUSTER SLOTS, SHARDS and NODES: the slot map in three formats. Redis 7.0, cluster.c.
#include <algorithm>
#include <string>
#include <vector>

#include "base/ascii.h"
#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/cluster/cluster_view.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

// Returns the topology to show to this client. If the node does not know its own address yet, it
// uses the address that the client connected to.
Topology ShownTo(const SessionCall& call) {
  Topology shown = *call.node.topology();
  for (ClusterNode& node : shown.nodes) {
    if (node.id == shown.self && node.host.empty()) node.host = call.session.origin.LocalHost();
  }
  return shown;
}

// Remembers the map for KeyspaceCoverage. No library routes by CLUSTER MEMBERS.
std::vector<SlotRange> RangesShownTo(SessionCall& call, const Topology& topology) {
  const ShardState& state = call.node.state;
  call.session.expects.slots = {state.shown_map, state.topology_count, /*has_asked=*/true};
  if (state.shown_map && !base::EqualsIgnoreCase(call.args[1], "members")) {
    const std::string client = MapsOfClients::ClientOf(
        ClientOrigin::HostOf(call.session.origin.address), call.session.info.library_name);
    const bool is_new = state.counters.maps_of_clients.Add(
        client, state.shown_map, state.topology_count, state.time.wall_ms);
    if (is_new && call.node.relay != nullptr)
      call.node.relay->ShareShownMap(client, state.topology);
  }
  return SlotRanges(topology);
}

// The same node under the address and the id that it has as a replica.
ClusterNode AsReplica(ClusterNode node) {
  node.redis_cluster_port = node.replica_port;
  std::ranges::reverse(node.name);
  return node;
}

// Writes a node of CLUSTER SLOTS: its preferred endpoint, then its other addresses.
void ReplyNodeOfRange(SessionCall& call, const ClusterNode& node) {
  resp::Writer& reply = call.reply;
  const EndpointType preferred = call.node.settings().cluster_preferred_endpoint_type;
  reply.Array(4);
  if (preferred == EndpointType::kUnknown) {
    reply.Null();  // The client keeps using the host that it connected to.
  } else {
    reply.Bulk(EndpointHost(node, preferred == EndpointType::kHostname));
  }
  reply.Integer(node.SlotPortFor(call.session.origin.encrypted));
  reply.Bulk(node.name);
  const bool tells_ip = preferred != EndpointType::kIp;
  const bool tells_hostname = preferred != EndpointType::kHostname && !node.hostname.empty();
  reply.Map((tells_ip ? 1u : 0u) + (tells_hostname ? 1u : 0u));
  if (tells_ip) {
    reply.Bulk("ip");
    reply.Bulk(node.host);
  }
  if (tells_hostname) {
    reply.Bulk("hostname");
    reply.Bulk(node.hostname);
  }
}

void ReplyNodeOfShard(resp::Writer& reply, const Topology& topology, const ClusterNode& node,
                      EndpointType preferred) {
  const bool has_hostname = !node.hostname.empty();
  const bool has_port = node.port != 0;
  const bool has_tls_port = node.tls_port != 0;
  reply.Map(6 + (has_hostname ? 1u : 0u) + (has_port ? 1u : 0u) + (has_tls_port ? 1u : 0u));
  reply.Bulk("id");
  reply.Bulk(node.name);
  if (has_port) {
    reply.Bulk("port");
    reply.Integer(node.port);
  }
  if (has_tls_port) {
    reply.Bulk("tls-port");
    reply.Integer(node.tls_port);
  }
  reply.Bulk("ip");
  reply.Bulk(node.host);
  reply.Bulk("endpoint");
  reply.Bulk(preferred == EndpointType::kUnknown
                 ? ""
                 : EndpointHost(node, preferred == EndpointType::kHostname));
  if (has_hostname) {
    reply.Bulk("hostname");
    reply.Bulk(node.hostname);
  }
  reply.Bulk("role");
  reply.Bulk("master");
  reply.Bulk("replication-offset");
  reply.Integer(0);  // Each partition has its own log, so there is no single offset.
  reply.Bulk("health");
  reply.Bulk(IsReachable(topology, node) ? "online" : "failed");
}

void AppendNodeLine(std::string& out, const Topology& topology, const ClusterNode& node, int port,
                    const std::vector<SlotRange>& slots) {
  const bool is_self = node.id == topology.self;
  const bool reachable = IsReachable(topology, node);
  out += node.name + " " + node.host + ":" + std::to_string(port) + "@" +
         std::to_string(node.bus_port);
  if (!node.hostname.empty()) out += "," + node.hostname;
  out += is_self ? " myself,master" : reachable ? " master" : " master,fail?";
  if (!is_self && !node.has_address()) out += ",noaddr";
  out += " - 0 " + std::to_string(is_self ? 0 : node.heard_ms) + " " +
         std::to_string(EpochOf(topology, node.id));
  out += reachable ? " connected" : " disconnected";
  for (const SlotRange& range : slots) {
    out += " " + std::to_string(range.first);
    if (range.last != range.first) out += "-" + std::to_string(range.last);
  }
  out += '\n';
}

// A node leads some slots and follows in others, but redis-py and node-redis keep the role in which
// they first see it. A node first listed as a replica would get no FLUSHALL or SCAN. GLIDE keeps
// the replicas of a master's first entry, and takes a scan of one of them for a scan of the master.
// The reply therefore starts by listing each node as the leader of one slot.
//
// That entry repeats the node in place of its followers, because clients that read from replicas
// expect as many nodes as in its other slots. It uses the last slot of a range, because Envoy
// applies the replicas of a leader's first slots to all its slots.
std::vector<SlotRange> LeadersFirst(std::vector<SlotRange> ranges) {
  if (ranges.size() == 1 && ranges[0].followers.empty()) return ranges;
  std::vector<SlotRange> first;
  for (SlotRange& range : ranges) {
    const bool named = std::ranges::any_of(
        first, [&range](const SlotRange& other) { return other.owner == range.owner; });
    if (named) continue;
    first.push_back({range.last, range.last, range.owner,
                     std::vector<raft::NodeId>(range.followers.size(), range.owner)});
    if (range.first == range.last) {
      range.owner = raft::kNobody;
    } else {
      --range.last;
    }
  }
  std::erase_if(ranges, [](const SlotRange& range) { return range.owner == raft::kNobody; });
  first.insert(first.end(), ranges.begin(), ranges.end());
  return first;
}

}  // namespace

void ClusterSlots(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const Topology topology = ShownTo(call);
  const Settings& settings = call.node.settings();
  const bool has_replica_ports = settings.redis_cluster_replica_port != 0 &&
                                 settings.redis_cluster_tls == call.session.origin.encrypted;
  std::vector<SlotRange> ranges = RangesShownTo(call, topology);
  if (!has_replica_ports) ranges = LeadersFirst(std::move(ranges));
  call.reply.Array(ranges.size());
  for (SlotRange& range : ranges) {
    std::vector<ClusterNode> nodes = {*topology.Find(range.owner)};
    if (has_replica_ports) range.followers.push_back(range.owner);  // For the readers in its zone.
    for (const raft::NodeId follower : range.followers) {
      const ClusterNode* node = topology.Find(follower);
      // Omit failed replicas, as Redis does, so that READONLY clients do not try them.
      if (node == nullptr || !IsReachable(topology, *node)) continue;
      if (!has_replica_ports) nodes.push_back(*node);
      if (has_replica_ports && node->replica_port != 0) nodes.push_back(AsReplica(*node));
    }
    call.reply.Array(2 + nodes.size());
    call.reply.Integer(range.first);
    call.reply.Integer(range.last);
    for (const ClusterNode& node : nodes) ReplyNodeOfRange(call, node);
  }
}

void ClusterShards(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const Topology topology = ShownTo(call);
  const EndpointType preferred = call.node.settings().cluster_preferred_endpoint_type;
  const std::vector<SlotRange> ranges = RangesShownTo(call, topology);
  call.reply.Array(topology.nodes.size());
  for (const ClusterNode& node : topology.nodes) {
    const std::vector<SlotRange> own = RangesOf(ranges, node.id);
    call.reply.Map(2);
    call.reply.Bulk("slots");
    call.reply.Array(own.size() * 2);
    for (const SlotRange& range : own) {
      call.reply.Integer(range.first);
      call.reply.Integer(range.last);
    }
    call.reply.Bulk("nodes");
    call.reply.Array(1);
    ReplyNodeOfShard(call.reply, topology, node, preferred);
  }
}

void ClusterNodes(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.session.expects.own_keys = call.session.expects.many_masters = call.sees_cluster();
  const Topology topology = ShownTo(call);
  const std::vector<SlotRange> ranges = RangesShownTo(call, topology);
  std::string text;
  for (const ClusterNode& node : topology.nodes) {
    const bool encrypted = call.session.origin.encrypted;
    const int port = call.sees_cluster() ? node.SlotPortFor(encrypted) : node.PortFor(encrypted);
    AppendNodeLine(text, topology, node, port, RangesOf(ranges, node.id));
  }
  call.reply.Verbatim(text, "txt");
}

}  // namespace server::commands
