// Decides which commands CLIENT PAUSE and MIGRATE hold back.
#pragma once

#include "server/api/services.h"
#include "server/client/routing.h"

namespace server {

// `last_found` is the number of the last migration that the command has found on its arrival.
bool IsPaused(Services& services, const Session& session, const Command& command, Args args,
              uint64_t last_found);

// Whether the command may send messages to clients that lag; see NodeCounters::message_backlogs.
bool AddsToBacklog(const ShardState& state, const Session& session, const Command& command);

}  // namespace server
