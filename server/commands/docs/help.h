// The HELP subcommand of every container, made from the rows of its subcommands.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void Help(SessionCall& call);

}  // namespace server::commands
