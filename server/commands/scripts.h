// EVAL and SCRIPT. The scripts themselves run in server/scripting/.
#pragma once

#include <optional>

#include "server/call/call.h"
#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"
#include "server/scripting/run.h"

namespace server::commands {

void Eval(Call& call);
void EvalRo(Call& call);
void EvalSha(Call& call);
void EvalShaRo(Call& call);

void ScriptDebug(SessionCall& call);
void ScriptExists(SessionCall& call);
void ScriptFlush(SessionCall& call);
void ScriptKill(SessionCall& call);
void ScriptLoad(SessionCall& call);
void ScriptShow(SessionCall& call);

// Returns the kind of script, if any, that has run on some thread beyond busy-reply-threshold.
std::optional<scripting::Kind> LongScriptOf(const Services& node);

// SCRIPT KILL and FUNCTION KILL.
void KillLongScript(SessionCall& call, scripting::Kind kind);

// The flags of all commands that run a script or function.
inline constexpr Flags kRunsScript =
    kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kScripting;

// clang-format off
inline constexpr Command kScriptSubcommands[] = {
    {"script|debug", 3, kNoScript | kScripting, {}, nullptr, ScriptDebug,
     "scripting", "3.2.0", "Accepts only NO: there is no script debugger"},
    {"script|exists", -3, kNoScript | kScripting, {}, nullptr, ScriptExists,
     "scripting", "2.6.0", "Tells which of the scripts are cached"},
    {"script|flush", -2,
     kNoScript | kScripting | kPrepares | Verb::kFlushScripts, {}, nullptr, ScriptFlush,
     "scripting", "2.6.0", "Forgets all cached scripts"},
    {"script|help", 2, kLoading | kStale | kScripting, {}, nullptr, Help,
     "scripting", "5.0.0", "Lists the subcommands"},
    {"script|kill", 2, kNoScript | kAllowBusy | kScripting, {}, nullptr, ScriptKill,
     "scripting", "2.6.0", "Stops the running script unless it has written"},
    {"script|load", 3,
     kNoScript | kStale | kScripting | kPrepares | Verb::kLoadScript, {}, nullptr, ScriptLoad,
     "scripting", "2.6.0", "Caches a script and returns its SHA-1"},
    {"script|show", 3, kNoScript | kStale | kScripting, {}, nullptr, ScriptShow,
     "scripting", "8.0.0", "Returns the source of a cached script"},
};

inline constexpr Command kScriptCommands[] = {
    {"eval", -3,
     kRunsScript | kMayWrite | kMayReplicate | Verb::kRunSource, {0, 0, 0, 2}, Eval, nullptr,
     "scripting", "2.6.0", "Runs a Lua script atomically"},
    {"eval_ro", -3, kRunsScript | kRead | Verb::kRunSource, {0, 0, 0, 2}, EvalRo, nullptr,
     "scripting", "7.0.0", "Runs a Lua script that may not write"},
    {"evalsha", -3,
     kRunsScript | kMayWrite | kMayReplicate | Verb::kRunDigest, {0, 0, 0, 2}, EvalSha, nullptr,
     "scripting", "2.6.0", "Runs a cached script, named by its SHA-1"},
    {"evalsha_ro", -3, kRunsScript | kRead | Verb::kRunDigest, {0, 0, 0, 2}, EvalShaRo, nullptr,
     "scripting", "7.0.0", "Runs a cached script that may not write"},
    {"script", -2, kScripting, {}, nullptr, nullptr,
     "scripting", "2.6.0", "Manages cached Lua scripts", kScriptSubcommands},
};
// clang-format on

}  // namespace server::commands
