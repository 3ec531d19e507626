// CLIENT TRACKING, CACHING, TRACKINGINFO and GETREDIR
// (https://redis.io/docs/latest/develop/reference/client-side-caching/).
#pragma once

#include "server/commands/session/session_call.h"

namespace server::commands {

void ClientTracking(SessionCall& call);
void ClientCaching(SessionCall& call);
void ClientTrackingInfo(SessionCall& call);
void ClientGetRedir(SessionCall& call);

void EndTracking(Session& session);

}  // namespace server::commands
