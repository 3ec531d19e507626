// The subcommands of CONFIG that deal with shared settings. session_server.h has their rows.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void ConfigSetLocal(SessionCall& call);
void ConfigShared(SessionCall& call);
void ConfigUnset(SessionCall& call);

}  // namespace server::commands
