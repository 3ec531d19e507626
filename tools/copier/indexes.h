// Copies the definitions of search indexes and their aliases. Do that after the keys: a TEMPORARY
// index that idles on the new server would delete them.
#pragma once

#include "server/transfer/redis/indexes/source_indexes.h"
#include "tools/copier/report.h"
#include "tools/copier/source.h"
#include "tools/copier/target.h"

namespace copier {

inline bool DefinesIndex(const Words& command) { return command[0] == "FT.CREATE"; }
inline bool DefinesAlias(const Words& command) { return command[0] == "FT.ALIASADD"; }

server::DefiningCommands CommandsIn(const Reply& list);  // The reply to FT._LIST DEFINITIONS.
Result<server::DefiningCommands> ListDefinitions(Target& target);
// Succeeds also if the target has exactly this definition. Another one of that name is kRefused.
Status Define(Target& target, const Words& command);

// Call it for each command without keys. Returns true if the command concerns only indexes.
bool FollowIndexes(const Command& command, server::SourceIndexes& indexes);

// These report each definition that is refused, here or by the target.
void InstallIndexes(const server::SourceIndexes& indexes, Target& target, Report& report);
// Only LoomCache can list its definitions. `streamed` has those of a Redis, unless it was scanned.
void CopyIndexes(Source& source, const server::SourceIndexes& streamed, Target& target,
                 Report& report);

}  // namespace copier
