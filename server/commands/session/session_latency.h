// SLOWLOG, COMMANDLOG and LATENCY: the node's slowest and largest commands, its slow events, and
// the histograms of its commands.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void CommandLogGet(SessionCall& call);
void CommandLogLen(SessionCall& call);
void CommandLogReset(SessionCall& call);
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

inline constexpr Command kCommandLogSubcommands[] = {
    {"commandlog|get", 4, kAdmin | kLoading | kStale, {}, nullptr, CommandLogGet,
     "server", "8.1.0", "Shows the latest entries of a log, or all with -1"},
    {"commandlog|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "8.1.0", "Lists the subcommands"},
    {"commandlog|len", 3, kAdmin | kLoading | kStale, {}, nullptr, CommandLogLen,
     "server", "8.1.0", "Counts the entries of a log"},
    {"commandlog|reset", 3, kAdmin | kLoading | kStale, {}, nullptr, CommandLogReset,
     "server", "8.1.0", "Empties a log"},
};

inline constexpr Command kSlowLogCommands[] = {
    {"commandlog", -2, 0, {}, nullptr, nullptr,
     "server", "8.1.0", "Inspects the logs of slow and large commands", kCommandLogSubcommands},
    {"slowlog", -2, 0, {}, nullptr, nullptr,
     "server", "2.2.12", "Inspects the record of slow commands", kSlowLogSubcommands},
};
// clang-format on

void LatencyDoctor(SessionCall& call);
void LatencyGraph(SessionCall& call);
void LatencyHistogram(SessionCall& call);
void LatencyHistory(SessionCall& call);
void LatencyLatest(SessionCall& call);
void LatencyReset(SessionCall& call);

inline constexpr Flags kLatencyFlags = kAdmin | kNoScript | kLoading | kStale;

// clang-format off
inline constexpr Command kLatencySubcommands[] = {
    {"latency|doctor", 2, kLatencyFlags, {}, nullptr, LatencyDoctor,
     "server", "2.8.13", "Explains the recorded delays"},
    {"latency|graph", 3, kLatencyFlags, {}, nullptr, LatencyGraph,
     "server", "2.8.13", "Draws the delays of an event as text"},
    {"latency|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "2.8.13", "Lists the subcommands"},
    {"latency|histogram", -2, kLatencyFlags, {}, nullptr, LatencyHistogram,
     "server", "7.0.0", "Shows how the run times of commands are distributed"},
    {"latency|history", 3, kLatencyFlags, {}, nullptr, LatencyHistory,
     "server", "2.8.13", "Lists the delays of an event with their times"},
    {"latency|latest", 2, kLatencyFlags, {}, nullptr, LatencyLatest,
     "server", "2.8.13", "Shows the last and the longest delay of each event"},
    {"latency|reset", -2, kLatencyFlags, {}, nullptr, LatencyReset,
     "server", "2.8.13", "Forgets the delays of events, of all if none is named"},
};

inline constexpr Command kLatencyCommands[] = {
    {"latency", -2, 0, {}, nullptr, nullptr,
     "server", "2.8.13", "Inspects recorded delays", kLatencySubcommands},
};
// clang-format on

}  // namespace server::commands
