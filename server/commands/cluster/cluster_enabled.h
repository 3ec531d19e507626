// Rejects cluster commands on a server that does not present itself as a cluster.
#pragma once

#include "server/commands/session/session_call.h"

namespace server::commands {

bool RequireCluster(SessionCall& call);  // False after an error reply.

}  // namespace server::commands
