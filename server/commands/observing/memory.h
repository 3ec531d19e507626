// MEMORY: the memory usage of keys and of the process.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

// A value takes less memory if its dictionary has learned similar text from other keys. A tenant
// could therefore test guesses about those keys by writing them and watching any total of memory.
bool HidesSizes(const SessionCall& call);
bool RefuseIfSizesAreHidden(SessionCall& call);  // True if it has replied.

void MemoryDoctor(SessionCall& call);
void MemoryMallocStats(SessionCall& call);
void MemoryPurge(SessionCall& call);
void MemoryStats(SessionCall& call);
void MemoryUsage(Call& call);

// clang-format off
inline constexpr Command kMemorySubcommands[] = {
    {"memory|doctor", 2, 0, {}, nullptr, MemoryDoctor,
     "server", "4.0.0", "Explains unusual use of memory"},
    {"memory|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "4.0.0", "Lists the subcommands"},
    {"memory|malloc-stats", 2, 0, {}, nullptr, MemoryMallocStats,
     "server", "4.0.0", "Prints the allocator's own report"},
    {"memory|purge", 2, 0, {}, nullptr, MemoryPurge,
     "server", "4.0.0", "Returns unused pages to the operating system"},
    {"memory|stats", 2, 0, {}, nullptr, MemoryStats,
     "server", "4.0.0", "Breaks the use of memory down by purpose"},
    {"memory|usage", -3, kRead | kNoTouch | Verb::kSparesValue, {2, 2, 1}, MemoryUsage, nullptr,
     "server", "4.0.0", "Tells how many bytes a key and its value take"},
};

inline constexpr Command kMemoryCommands[] = {
    {"memory", -2, 0, {}, nullptr, nullptr,
     "server", "4.0.0", "Inspects the use of memory", kMemorySubcommands},
};
// clang-format on

}  // namespace server::commands
