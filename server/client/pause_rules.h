// Decides which commands CLIENT PAUSE holds back.
#pragma once

#include "server/api/services.h"
#include "server/client/routing.h"

namespace server {

bool IsPaused(Services& services, const Session& session, const Command& command, Args args);

}  // namespace server
