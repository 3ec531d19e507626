// STANDBY: the steps by which loomcache-admin keeps a copy of another cluster here
// (docs/internals/standby.md).
#pragma once

#include "server/call/command.h"
#include "server/call/protocol_version.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void StandbyApply(SessionCall& call);
void StandbyDemote(SessionCall& call);
void StandbyPromote(SessionCall& call);
void StandbyRead(SessionCall& call);

inline constexpr Flags kStandbyFlags = kAdmin | kNoMulti | kNoScript;

// clang-format off
inline constexpr Command kStandbySubcommands[] = {
    {"standby|apply", 3, kStandbyFlags | kSkipMonitor | kSkipSlowlog, {}, nullptr, StandbyApply,
     "server", "", "Applies the next changes of a standby's source", {}, {}, 0, kProtocolOf050},
    {"standby|demote", 2, kStandbyFlags | Verb::kAdminister, {}, nullptr, StandbyDemote,
     "server", "", "Refuses writes from now on, also after restarts", {}, {}, 0, kProtocolOf050},
    {"standby|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "", "Lists the subcommands"},
    {"standby|promote", 2, kStandbyFlags | Verb::kAdminister, {}, nullptr, StandbyPromote,
     "server", "", "Lets a standby take writes", {}, {}, 0, kProtocolOf050},
    {"standby|read", 2, kStandbyFlags, {}, nullptr, StandbyRead,
     "server", "", "Returns a standby's position to its relay", {}, {}, 0, kProtocolOf050},
};

inline constexpr Command kStandbyCommands[] = {
    {"standby", -2, 0, {}, nullptr, nullptr,
     "server", "", "Keeps a copy of another cluster", kStandbySubcommands},
};
// clang-format on

}  // namespace server::commands
