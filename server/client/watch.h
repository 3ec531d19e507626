// WATCH. This node's partitions set a flag when a watched key changes. With forwarding, the leader
// watches the key instead and returns a token, which EXEC hands back.
#pragma once

#include "server/client/session_status.h"
#include "server/commands/session/session_call.h"
#include "server/transaction/coordinator/coordinator.h"

namespace server {

void WatchKeys(SessionCall& call, SessionStatus& status, Coordinator& coordinator);

}  // namespace server
