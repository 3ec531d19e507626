// MULTI and its related commands. These handlers check the state, and the session does the work.
#pragma once

#include <string_view>

#include "server/call/command.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

inline constexpr std::string_view kExecAbortError =
    "EXECABORT Transaction discarded because of previous errors.";

void Discard(SessionCall& call);
void Exec(SessionCall& call);
void Multi(SessionCall& call);
void Unwatch(SessionCall& call);
void Watch(SessionCall& call);

inline constexpr Flags kTransactionFlags =
    kNoScript | kLoading | kStale | kTransaction | kNeverQueued;

// clang-format off
inline constexpr Command kTransactionCommands[] = {
    {"multi", 1, kTransactionFlags | kFast | kAllowBusy | Verb::kMulti, {}, nullptr, Multi,
     "transactions", "1.2.0", "Starts queueing commands for a transaction"},
    {"exec", 1, kTransactionFlags | kSkipSlowlog | Verb::kExec, {}, nullptr, Exec,
     "transactions", "1.2.0", "Runs the queued commands atomically"},
    {"discard", 1, kTransactionFlags | kFast | kAllowBusy, {}, nullptr, Discard,
     "transactions", "2.0.0", "Drops the queued commands"},
    {"watch", -2, kTransactionFlags | kFast | kAllowBusy | Verb::kWatch, {1, -1, 1}, nullptr, Watch,
     "transactions", "2.2.0", "Makes the next EXEC fail if any of the keys changes"},
    {"unwatch", 1,
     kNoScript | kLoading | kStale | kFast | kAllowBusy | kTransaction, {}, nullptr, Unwatch,
     "transactions", "2.2.0", "Cancels WATCH"},
};
// clang-format on

}  // namespace server::commands
