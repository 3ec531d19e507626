// UNREADABLE: the keys whose values no running replica can read (docs/cache/tiering.md).
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void UnreadableDelete(SessionCall& call);
void UnreadableKeys(SessionCall& call);

// clang-format off
inline constexpr Command kUnreadableSubcommands[] = {
    {"unreadable|delete", 2, kWrite | kAdmin | kNoMulti | kNoScript | Verb::kAdminister,
     {}, nullptr, UnreadableDelete,
     "server", "", "Deletes the keys whose values cannot be read"},
    {"unreadable|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "", "Lists the subcommands"},
    {"unreadable|keys", 2, kAdmin | kNoMulti | kNoScript, {}, nullptr, UnreadableKeys,
     "server", "", "Lists the keys whose values cannot be read, with their databases"},
};

inline constexpr Command kUnreadableCommands[] = {
    {"unreadable", -2, 0, {}, nullptr, nullptr,
     "server", "", "Manages keys whose values are damaged on disk", kUnreadableSubcommands},
};
// clang-format on

}  // namespace server::commands
