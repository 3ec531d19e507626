// Decides which commands CLIENT PAUSE and MIGRATE hold back.
#pragma once

#include "server/api/services.h"
#include "server/client/routing.h"

namespace server {

// `has_waited`: the last call for this command has returned true.
bool IsPaused(Services& services, const Session& session, const Command& command, Args args,
              bool has_waited);

// Whether the command may send messages to clients that lag; see NodeCounters::message_backlogs.
bool AddsToBacklog(const ShardState& state, const Session& session, const Command& command);

}  // namespace server
