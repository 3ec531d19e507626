// How ROLE, HELLO and INFO describe a node in the view as one Redis.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "server/api/replica_set.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

ReplicaSet ReplicaSetFor(Services& node, const ClientRoute& client);

// The set that the role of this node is taken from. On a master port, this node is its master: the
// client has one address for all nodes, and could do nothing with a replica but refuse to write.
ReplicaSet PresentedSetFor(Services& node, const ClientRoute& client);
// Whether the client sees one Redis, and this node as a replica of it.
bool SeesReplica(const SessionCall& call);

// Records that the client chooses its node by the role; see ApplyPromotion. HELLO and a
// whole INFO do not count, because ordinary clients send them when they connect.
void NoteRoleQuery(SessionCall& call);

void ReplyRole(SessionCall& call);

// The fields of INFO replication that depend on the role.
std::vector<std::pair<std::string, std::string>> RoleFields(const ReplicaSet& set);

// INFO on the Sentinel port. `sections` are in lower case.
std::string SentinelInfo(const SessionCall& call, const std::vector<std::string>& sections);

}  // namespace server::commands
