// EXEC. TransactionPlan explains the order in which the commands run.
#pragma once

#include "server/client/dispatcher.h"
#include "server/commands/session/session_call.h"

namespace server {

// Takes the session's queued commands and watched keys, and answers `call` at once or later.
void RunTransaction(const SessionContext& context, SessionStatus& status, Dispatcher& dispatcher,
                    SessionCall& call);

}  // namespace server
