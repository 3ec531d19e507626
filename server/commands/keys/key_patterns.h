// KEYSPACE: counts, groups, deletes or expires the keys of a pattern in all partitions. Each call
// works for a moment and returns a cursor, so a client can show the progress, and stop.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void KeyspaceCount(SessionCall& call);
void KeyspaceDelete(SessionCall& call);
void KeyspaceExpire(SessionCall& call);
void KeyspacePrefixes(SessionCall& call);

inline constexpr Flags kKeyspaceFlags = kAllKeys | kNoMulti | kNoScript | kNeedsLoop;

// clang-format off
inline constexpr Command kKeyspaceSubcommands[] = {
    {"keyspace|count", 4, kRead | kKeyspaceFlags, {}, nullptr, KeyspaceCount,
     "generic", "", "Counts the keys of a pattern that the user may delete or expire", {}, "scan"},
    {"keyspace|delete", 4, kWrite | kDangerous | kKeyspaceFlags | Verb::kAdminister,
     {}, nullptr, KeyspaceDelete,
     "generic", "", "Deletes the keys of a pattern"},
    {"keyspace|expire", 5, kWrite | kDangerous | kKeyspaceFlags | Verb::kAdminister,
     {}, nullptr, KeyspaceExpire,
     "generic", "", "Makes the keys of a pattern expire within some seconds"},
    {"keyspace|help", 2, kLoading | kStale, {}, nullptr, Help,
     "generic", "", "Lists the subcommands"},
    {"keyspace|prefixes", 4, kRead | kKeyspaceFlags, {}, nullptr, KeyspacePrefixes,
     "generic", "", "Groups the keys with a prefix by their next part", {}, "scan"},
};

inline constexpr Command kKeyPatternCommands[] = {
    {"keyspace", -2, 0, {}, nullptr, nullptr,
     "generic", "", "Works on all keys of a pattern, a part at a time", kKeyspaceSubcommands},
};
// clang-format on

}  // namespace server::commands
