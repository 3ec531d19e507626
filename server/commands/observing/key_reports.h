// CACHE.REPORT and HOTKEYS: what samples tell about the keys of the whole cluster.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void ReportCompression(SessionCall& call);
void ReportDisk(SessionCall& call);
void ReportHot(SessionCall& call);
void ReportLarge(SessionCall& call);
void ReportMisses(SessionCall& call);
void ReportPrefixes(SessionCall& call);
void ReportSpanning(SessionCall& call);

void HotKeysGet(SessionCall& call);
void HotKeysReset(SessionCall& call);
void HotKeysStart(SessionCall& call);
void HotKeysStop(SessionCall& call);

void AnswerReportRequest(SessionCall& call);

// clang-format off
inline constexpr Command kCacheReportSubcommands[] = {
    {"cache.report|compression", 2, kAdmin | kNoScript, {}, nullptr, ReportCompression,
     "server", "", "Estimates the memory of the largest key prefixes without and with compression"},
    {"cache.report|disk", 2, kAdmin | kNoScript | kRevealsNoData, {}, nullptr, ReportDisk,
     "server", "", "Estimates the share of reads that go to disk, with less and with more memory"},
    {"cache.report|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "", "Lists the subcommands"},
    {"cache.report|hot", -2, kAdmin | kNoScript, {}, nullptr, ReportHot,
     "server", "", "Lists the keys with the most recent requests"},
    {"cache.report|large", -2, kAdmin | kNoScript, {}, nullptr, ReportLarge,
     "server", "", "Lists the largest keys that samples have found"},
    {"cache.report|misses", 2, kAdmin | kNoScript | kRevealsNoData, {}, nullptr, ReportMisses,
     "server", "", "Estimates the miss ratio with less and with more memory"},
    {"cache.report|prefixes", -2, kAdmin | kNoScript, {}, nullptr, ReportPrefixes,
     "server", "", "Estimates the hits, misses, keys and bytes of each key prefix"},
    {"cache.report|spanning", -2, kAdmin | kNoScript, {}, nullptr, ReportSpanning,
     "server", "", "Lists the scripts and key prefixes that span partitions, and their cost"},
};

inline constexpr Command kHotKeysSubcommands[] = {
    {"hotkeys|get", 2, kAdmin | kNoScript, {}, nullptr, HotKeysGet,
     "server", "8.6.0", "Shows the keys that have cost the most since HOTKEYS START"},
    {"hotkeys|help", 2, kLoading | kStale, {}, nullptr, Help,
     "server", "8.6.1", "Lists the subcommands"},
    {"hotkeys|reset", 2, kAdmin | kNoScript, {}, nullptr, HotKeysReset,
     "server", "8.6.0", "Forgets the results of a measurement that has ended"},
    {"hotkeys|start", -2, kAdmin | kNoScript, {}, nullptr, HotKeysStart,
     "server", "8.6.0", "Begins to measure the time and the traffic of each key"},
    {"hotkeys|stop", 2, kAdmin | kNoScript, {}, nullptr, HotKeysStop,
     "server", "8.6.0", "Ends the measurement, and keeps its results"},
};

inline constexpr Command kKeyReportCommands[] = {
    {"cache.report", -2, 0, {}, nullptr, nullptr,
     "server", "", "Reports on misses and keys, from samples", kCacheReportSubcommands},
    // See gather_keys.h.
    {"cache.sample", 3, kInternal | kRelayed, {}, nullptr, AnswerReportRequest,
     "server", "", "Internal: returns this node's part of a report on keys"},
    {"hotkeys", -2, 0, {}, nullptr, nullptr,
     "server", "8.6.0", "Measures which keys cost the most", kHotKeysSubcommands},
};
// clang-format on

}  // namespace server::commands
