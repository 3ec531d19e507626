// CLIENT MAINT_NOTIFICATIONS: a node that stops tells the clients of its master ports to reconnect.
#pragma once

#include <cstdint>

#include "server/api/session.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

// A connection stays open this long after its notice. Libraries reconnect after half of the time,
// which some round down to whole seconds.
inline constexpr int64_t kMovingSeconds = 2;

void ClientMaintNotifications(SessionCall& call);

// Whether the client has asked for notices, and understands the one that PushMovingNotice sends.
bool TakesMovingNotice(const Session& session);
// Sends the notice that is due.
void PushMovingNotice(Session& session);

}  // namespace server::commands
