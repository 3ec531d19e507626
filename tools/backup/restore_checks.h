// Finds what would stop a restore halfway. No check changes the target.
#pragma once

#include <string>
#include <vector>

#include "tools/backup/setup.h"
#include "tools/backup/source_file.h"

namespace backup {

// `settings` and `memory` are the masters' replies to CONFIG GET * and INFO memory.
Status CheckValueSizes(const SourceFile& source, bool in_pieces,
                       const std::vector<client::Reply>& settings,
                       const std::vector<client::Reply>& memory);
// `overview` is the reply to OVERVIEW STATUS, or null.
Status CheckMemory(const SourceFile& source, const client::Reply& overview, bool compresses);

// These three use the server's own code.
Status CheckLibraries(const std::vector<std::string>& libraries);
Status CheckUsers(const SetupPlan& users);
Status CheckSettings(const SetupPlan& settings);

// Whether the node knows the commands, and lets this user run them.
Status CheckRights(client::Connection& node, const std::vector<client::Words>& commands);

}  // namespace backup
