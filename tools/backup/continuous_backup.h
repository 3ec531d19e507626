// The command backup --continuous (docs/operate/undo.md).
#pragma once

#include "tools/backup/subcommands.h"

namespace backup {

// Runs until SIGTERM or SIGINT, or until a failure that waiting cannot mend.
Status BackUpContinuously(administration::Context& context, const Location& location);

}  // namespace backup
