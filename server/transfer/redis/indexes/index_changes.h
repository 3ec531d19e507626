// Tells replicas of changed search indexes, with the commands that a Redis master sends.
#pragma once

#include "server/call/family.h"

namespace server {

// Both lists come from ExportDefinitions. No resulting command deletes keys, or fails if its work
// is already done.
DefiningCommands IndexChanges(const DefiningCommands& before, const DefiningCommands& after);

}  // namespace server
