// Decides which commands CLIENT PAUSE holds back.
#pragma once

#include "server/client/routing.h"
#include "server/commands/api/services.h"

namespace server {

bool IsPaused(Services& services, const Session& session, const Command& command, Args args);

}  // namespace server
