// FUNCTION and FCALL. The functions themselves run in server/scripting/.
//
// Each library is a definition that all nodes share (server/cluster/definitions.h). The definition
// is named "function/<library>" and holds the code given to FUNCTION LOAD.
#pragma once

#include <string_view>

#include "server/commands/docs/help.h"
#include "server/commands/scripts.h"

namespace server::commands {

inline constexpr std::string_view kFunctionDefinitions = "function/";

void FCall(Call& call);
void FCallRo(Call& call);

void FunctionDelete(SessionCall& call);
void FunctionDump(SessionCall& call);
void FunctionFlush(SessionCall& call);
void FunctionKill(SessionCall& call);
void FunctionList(SessionCall& call);
void FunctionLoad(SessionCall& call);
void FunctionRestore(SessionCall& call);
void FunctionStats(SessionCall& call);

// clang-format off
inline constexpr Command kFunctionSubcommands[] = {
    {"function|delete", 3,
     kWrite | kNoScript | kScripting | Verb::kManageFunctions, {}, nullptr, FunctionDelete,
     "scripting", "7.0.0", "Removes a library with its functions"},
    {"function|dump", 2, kNoScript | kScripting | Verb::kManageFunctions, {}, nullptr, FunctionDump,
     "scripting", "7.0.0", "Serialises all libraries for FUNCTION RESTORE"},
    {"function|flush", -2,
     kWrite | kNoScript | kScripting | Verb::kManageFunctions, {}, nullptr, FunctionFlush,
     "scripting", "7.0.0", "Removes all libraries"},
    {"function|help", 2, kLoading | kStale | kScripting | Verb::kManageFunctions, {}, nullptr, Help,
     "scripting", "7.0.0", "Lists the subcommands"},
    {"function|kill", 2,
     kNoScript | kAllowBusy | kScripting | Verb::kManageFunctions, {}, nullptr, FunctionKill,
     "scripting", "7.0.0", "Stops the running function unless it has written"},
    {"function|list", -2,
     kNoScript | kScripting | Verb::kManageFunctions, {}, nullptr, FunctionList,
     "scripting", "7.0.0", "Describes libraries and their functions"},
    {"function|load", -3,
     kWrite | kGrows | kNoScript | kScripting | Verb::kManageFunctions, {}, nullptr, FunctionLoad,
     "scripting", "7.0.0", "Stores a library from its source code"},
    {"function|restore", -3, kWrite | kGrows | kNoScript | kScripting | Verb::kManageFunctions,
     {}, nullptr, FunctionRestore,
     "scripting", "7.0.0", "Stores libraries that FUNCTION DUMP has serialised"},
    {"function|stats", 2,
     kNoScript | kAllowBusy | kScripting | Verb::kManageFunctions, {}, nullptr, FunctionStats,
     "scripting", "7.0.0", "Shows the running function, and counts libraries and functions"},
};

inline constexpr Command kFunctionCommands[] = {
    {"fcall", -3,
     kRunsScript | kMayWrite | kMayReplicate | Verb::kRunFunction, {0, 0, 0, 2}, FCall, nullptr,
     "scripting", "7.0.0", "Runs a function of a library atomically"},
    {"fcall_ro", -3, kRunsScript | kRead | Verb::kRunFunction, {0, 0, 0, 2}, FCallRo, nullptr,
     "scripting", "7.0.0", "Runs a function that may not write"},
    {"function", -2, kScripting, {}, nullptr, nullptr,
     "scripting", "7.0.0", "Manages libraries of Lua functions", kFunctionSubcommands},
};
// clang-format on

}  // namespace server::commands
