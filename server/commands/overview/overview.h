// OVERVIEW: the state, history and events of the whole cluster, through any node and in every view.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void OverviewAcknowledge(SessionCall& call);
void OverviewAudit(SessionCall& call);
void OverviewBackedUp(SessionCall& call);
void OverviewClients(SessionCall& call);
void OverviewEvents(SessionCall& call);
void OverviewHistory(SessionCall& call);
void OverviewQuestion(SessionCall& call);
void OverviewSetup(SessionCall& call);
void OverviewSlowLog(SessionCall& call);
void OverviewStatus(SessionCall& call);
void OverviewUsers(SessionCall& call);

void OverviewOfNode(SessionCall& call);

inline constexpr Flags kOverviewFlags = kLoading | kStale | kNoScript | kNoMulti | kNeedsLoop;

// clang-format off
inline constexpr Command kOverviewSubcommands[] = {
    {"overview|acknowledge", 2,
     kAdmin | kStale | kNoScript | kNoMulti | kNeedsLoop | Verb::kAdminister,
     {}, nullptr, OverviewAcknowledge,
     "server", "", "Ends the findings about data that has been lost so far"},
    {"overview|audit", -2, kAdmin | kOverviewFlags | kRevealsNoData, {}, nullptr, OverviewAudit,
     "server", "", "Lists who ran destructive or administrative commands, and refused logins"},
    {"overview|backedup", 3,
     kAdmin | kStale | kNoScript | kNoMulti | kNeedsLoop, {}, nullptr, OverviewBackedUp,
     "server", "", "Records that a backup of this size has just been made"},
    {"overview|clients", -2, kAdmin | kOverviewFlags | kRevealsNoData, {}, nullptr, OverviewClients,
     "server", "", "Lists the busiest clients of all nodes", {}, "client|list"},
    {"overview|events", -2, kDangerous | kOverviewFlags | kRevealsNoData,
     {}, nullptr, OverviewEvents,
     "server", "", "Lists recent events, such as elections and failures of nodes"},
    {"overview|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "", "Lists the subcommands"},
    {"overview|history", -2, kDangerous | kOverviewFlags | kRevealsNoData,
     {}, nullptr, OverviewHistory,
     "server", "", "Shows the last hour of commands, latency, hits, memory and evictions"},
    {"overview|question", 4, kAdmin | kOverviewFlags, {}, nullptr, OverviewQuestion,
     "server", "", "Says what to ask an operator before a drain", {}, "cluster|drain"},
    {"overview|setup", 2, kAdmin | kStale | kNoScript | kNoMulti, {}, nullptr, OverviewSetup,
     "server", "", "Shows the shared settings and names the configured users, without secrets"},
    {"overview|slowlog", -2, kAdmin | kOverviewFlags, {}, nullptr, OverviewSlowLog,
     "server", "", "Shows the latest slow commands of all nodes", {}, "slowlog|get"},
    {"overview|status", -2, kDangerous | kOverviewFlags | kRevealsNoData,
     {}, nullptr, OverviewStatus,
     "server", "", "Says whether all is well, and describes the nodes and partitions"},
    {"overview|users", 2, kAdmin | kOverviewFlags | kRevealsNoData, {}, nullptr, OverviewUsers,
     "server", "", "Shows the load of each user on all nodes", {}, "client|list"},
};

inline constexpr Command kOverviewCommands[] = {
    {"overview", -2, 0, {}, nullptr, nullptr,
     "server", "", "Reports on the whole cluster, or on a single server", kOverviewSubcommands},
    // See ask_nodes.h.
    {"overview.node", 2, kInternal | kRelayed, {}, nullptr, OverviewOfNode,
     "server", "", "Internal: returns this node's part of an overview"},
};
// clang-format on

}  // namespace server::commands
