// Finds the node that an operator's command names.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/operations/members.h"

namespace server::overview {

// Describes a single server as a cluster of one node with one partition.
TopologyPtr TopologyFor(const Services& services, const std::string& local_host);
// The address at which the client has reached this node. It is empty for a Unix socket.
std::string LocalHostOf(const SessionCall& call);

// In the order of the topology's nodes. All count as active.
std::vector<operations::Member> MembersOf(const Topology& topology);

// Returns nullopt after an error reply.
std::optional<ClusterNode> FindNamedNode(SessionCall& call, std::string_view name);
// The same, but it returns the id. An unknown name is taken for the id of a former member.
std::optional<std::string> IdOfNamedNode(SessionCall& call, std::string_view name);

}  // namespace server::overview
