// CHANGES: the committed writes of all partitions, for a continuous backup
// (docs/internals/changes.md).
#pragma once

#include "server/call/command.h"
#include "server/call/protocol_version.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void ChangesAttach(SessionCall& call);
void ChangesForget(SessionCall& call);
void ChangesRead(SessionCall& call);
void ChangesStored(SessionCall& call);

inline constexpr Flags kChangesFlags = kAdmin | kNoMulti | kNoScript;

// clang-format off
inline constexpr Command kChangesSubcommands[] = {
    {"changes|attach", 3, kChangesFlags | Verb::kAdminister, {}, nullptr, ChangesAttach,
     "server", "", "Keeps the log for a reader from now on", {}, {}, 0, kProtocolOf050},
    {"changes|forget", 3, kChangesFlags | Verb::kAdminister, {}, nullptr, ChangesForget,
     "server", "", "Ends a continuous backup, and releases its log", {}, {}, 0, kProtocolOf050},
    {"changes|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "", "Lists the subcommands"},
    {"changes|read", 3, kChangesFlags | kSkipMonitor | kSkipSlowlog, {}, nullptr, ChangesRead,
     "server", "", "Returns the next entries of the log to a reader", {}, {}, 0, kProtocolOf050},
    {"changes|stored", 4, kChangesFlags | kNeedsLoop, {}, nullptr, ChangesStored,
     "server", "", "Records how far a continuous backup reaches", {}, {}, 0, kProtocolOf050},
};

inline constexpr Command kChangesCommands[] = {
    {"changes", -2, 0, {}, nullptr, nullptr,
     "server", "", "Serves continuous backups", kChangesSubcommands},
};
// clang-format on

}  // namespace server::commands
