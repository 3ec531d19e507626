// CONFIG. The home shard owns the configuration, so these commands may answer later.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void ConfigGet(SessionCall& call);
void ConfigResetStat(SessionCall& call);
void ConfigRewrite(SessionCall& call);
void ConfigSet(SessionCall& call);

// clang-format off
inline constexpr Command kConfigSubcommands[] = {
    {"config|get", -3, kAdmin | kNoScript | kLoading | kStale, {}, nullptr, ConfigGet,
     "server", "2.0.0", "Shows the settings whose names match the patterns"},
    {"config|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "5.0.0", "Lists the subcommands"},
    {"config|resetstat", 2, kAdmin | kNoScript | kLoading | kStale, {}, nullptr, ConfigResetStat,
     "server", "2.0.0", "Sets the counters of INFO back to zero"},
    {"config|rewrite", 2, kAdmin | kNoScript | kLoading | kStale, {}, nullptr, ConfigRewrite,
     "server", "2.8.0", "Saves changed settings in the configuration file"},
    {"config|set", -4, kAdmin | kNoScript | kLoading | kStale | kPrepares, {}, nullptr, ConfigSet,
     "server", "2.0.0", "Changes settings: all of them, or none"},
};
// clang-format on

// clang-format off
inline constexpr Command kConfigCommands[] = {
    {"config", -2, 0, {}, nullptr, nullptr,
     "server", "2.0.0", "Reads and changes settings", kConfigSubcommands},
};
// clang-format on

}  // namespace server::commands
