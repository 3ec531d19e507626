// SLOWLOG: the commands of this node that took longest.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void SlowLogGet(SessionCall& call);
void SlowLogLen(SessionCall& call);
void SlowLogReset(SessionCall& call);

// clang-format off
inline constexpr Command kSlowLogSubcommands[] = {
    {"slowlog|get", -2, kAdmin | kLoading | kStale, {}, nullptr, SlowLogGet,
     "server", "2.2.12", "Shows the latest slow commands: 10 by default, all with -1"},
    {"slowlog|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "6.2.0", "Lists the subcommands"},
    {"slowlog|len", 2, kAdmin | kLoading | kStale, {}, nullptr, SlowLogLen,
     "server", "2.2.12", "Counts the recorded slow commands"},
    {"slowlog|reset", 2, kAdmin | kLoading | kStale, {}, nullptr, SlowLogReset,
     "server", "2.2.12", "Forgets the recorded slow commands"},
};

inline constexpr Command kSlowLogCommands[] = {
    {"slowlog", -2, 0, {}, nullptr, nullptr,
     "server", "2.2.12", "Inspects the record of slow commands", kSlowLogSubcommands},
};
// clang-format on

}  // namespace server::commands
