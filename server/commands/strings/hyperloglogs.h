// Commands that count distinct elements by estimate.
#pragma once

#include "server/call/command.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void PfAdd(Call& call);
void PfCount(Call& call);
void PfMerge(Call& call);
void PfDebug(Call& call);
void PfSelfTest(SessionCall& call);

// clang-format off
inline constexpr Command kHyperLogLogCommands[] = {
    {"pfadd", -2, kWrite | kGrows | kPacks | kFast, {1, 1, 1}, PfAdd, nullptr,
     "hyperloglog", "2.8.9", "Records elements in a HyperLogLog"},
    {"pfcount", -2, kRead | kMayReplicate, {1, -1, 1}, PfCount, nullptr,
     "hyperloglog", "2.8.9", "Estimates how many distinct elements HyperLogLogs have seen"},
    {"pfmerge", -2, kWrite | kGrows, {1, -1, 1}, PfMerge, nullptr,
     "hyperloglog", "2.8.9", "Stores the union of HyperLogLogs"},
    {"pfdebug", 3, kWrite | kReturnsValues | kGrows | kAdmin, {2, 2, 1}, PfDebug, nullptr,
     "hyperloglog", "2.8.9", "Shows or converts the encoding of a HyperLogLog"},
    {"pfselftest", 1, kAdmin, {}, nullptr, PfSelfTest,
     "hyperloglog", "2.8.9", "Checks the HyperLogLog implementation"},
};
// clang-format on

}  // namespace server::commands
