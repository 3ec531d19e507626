// Copies the definitions of search indexes and their aliases. Do that after the keys: a TEMPORARY
// index that idles on the new server would delete them.
#pragma once

#include "server/call/family.h"
#include "tools/copier/report.h"
#include "tools/copier/source.h"
#include "tools/copier/target.h"

namespace copier {

inline bool DefinesAlias(const Words& command) { return command[0] == "FT.ALIASADD"; }

Result<server::DefiningCommands> ListDefinitions(Target& target);
// Succeeds also if the target has exactly this definition. Another one of that name is kRefused.
Status Define(Target& target, const Words& command);

// These report each definition that the target refuses.
void InstallIndexes(const server::DefiningCommands& commands, Target& target, Report& report);
void CopyIndexes(Source& source, Target& target, Report& report);

}  // namespace copier
