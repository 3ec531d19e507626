#include "server/commands/overview/node_names.h"

#include <memory>

#include "server/call/errors.h"
#include "server/commands/overview/wording.h"

namespace server::overview {

TopologyPtr TopologyFor(const Services& services, const std::string& local_host) {
  if (services.topology()->cluster_enabled) return services.topology();
  auto topology = std::make_shared<Topology>();
  topology->self = services.topology()->self;
  ClusterNode& node = topology->nodes.emplace_back();
  node.id = topology->self;
  node.name = "localhost";
  node.host = local_host.empty() ? "localhost" : local_host;
  node.port = static_cast<int>(services.settings().port);
  node.tls_port = static_cast<int>(services.settings().tls_port);
  node.connected = true;
  topology->partitions.push_back({.leader = node.id, .replicas = {node.id}});
  return topology;
}

std::string LocalHostOf(const SessionCall& call) {
  const ClientOrigin& origin = call.session.origin;
  return origin.unix_socket || origin.local_address.empty() ? "" : origin.LocalHost();
}

std::vector<operations::Member> MembersOf(const Topology& topology) {
  std::vector<operations::Member> members;
  members.reserve(topology.nodes.size());
  for (const ClusterNode& node : topology.nodes) {
    members.push_back({.id = node.name,
                       .name = DisplayName(node),
                       .host = node.host,
                       .hostname = node.hostname,
                       .port = static_cast<uint64_t>(node.port),
                       .tls_port = static_cast<uint64_t>(node.tls_port)});
  }
  return members;
}

std::optional<ClusterNode> FindNamedNode(SessionCall& call, std::string_view name) {
  const TopologyPtr topology = TopologyFor(call.node, LocalHostOf(call));
  const std::vector<operations::Member> members = MembersOf(*topology);
  if (operations::MembersNamed(members, name).empty())  // Redis's words.
    return call.reply.Fail("ERR Unknown node " + commands::Excerpt(name));
  const auto found = operations::FindMember(members, name);
  if (!found) return call.reply.Fail("ERR " + found.error());
  return topology->nodes[*found];
}

std::optional<std::string> IdOfNamedNode(SessionCall& call, std::string_view name) {
  if (operations::MembersNamed(MembersOf(*call.node.topology()), name).empty())
    return std::string(name);
  return FindNamedNode(call, name).transform([](const ClusterNode& node) { return node.name; });
}

}  // namespace server::overview
