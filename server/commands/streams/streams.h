// Commands on streams.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

// The keys of XREAD and XREADGROUP are the first half of the arguments after STREAMS.
bool XReadKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);
bool XReadGroupKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);

// streams.cc
void XAdd(Call& call);
void XDel(Call& call);
void XLen(Call& call);
void XRange(Call& call);
void XRevRange(Call& call);
void XSetId(Call& call);
void XTrim(Call& call);
// stream_messages.cc
void XCfgSet(Call& call);
void XIdmpRecord(Call& call);
// stream_deletes.cc
void XAckDel(Call& call);
void XDelEx(Call& call);
// stream_releases.cc
void XNack(Call& call);
// stream_reads.cc
void XRead(Call& call);
void XReadGroup(Call& call);
// stream_groups.cc
void XGroupCreate(Call& call);
void XGroupCreateConsumer(Call& call);
void XGroupDelConsumer(Call& call);
void XGroupDestroy(Call& call);
void XGroupSetId(Call& call);
// stream_pending.cc
void XAck(Call& call);
void XPending(Call& call);
// stream_claims.cc
void XAutoClaim(Call& call);
void XClaim(Call& call);
// stream_info.cc
void XInfoConsumers(Call& call);
void XInfoGroups(Call& call);
void XInfoStream(Call& call);

// clang-format off
inline constexpr Command kXGroupSubcommands[] = {
    {"xgroup|create", -5, kWrite | kGrows | kKeepsWatches, {2, 2, 1}, XGroupCreate, nullptr,
     "stream", "5.0.0", "Adds a group that reads after an id, or after the last entry with $"},
    {"xgroup|createconsumer", 5, kWrite | kGrows | kKeepsWatches, {2, 2, 1}, XGroupCreateConsumer,
     nullptr, "stream", "6.2.0", "Adds a consumer to a group"},
    {"xgroup|delconsumer", 5, kWrite | kKeepsWatches, {2, 2, 1}, XGroupDelConsumer, nullptr,
     "stream", "5.0.0", "Removes a consumer with its pending entries"},
    {"xgroup|destroy", 4, kWrite | kKeepsWatches | kEndsWaits, {2, 2, 1}, XGroupDestroy, nullptr,
     "stream", "5.0.0", "Removes a group"},
    {"xgroup|help", 2, kLoading | kStale, {}, nullptr, Help,
     "stream", "5.0.0", "Lists the subcommands"},
    {"xgroup|setid", -5, kWrite | kKeepsWatches, {2, 2, 1}, XGroupSetId, nullptr,
     "stream", "5.0.0", "Moves the position from which a group reads"},
};

inline constexpr Command kXInfoSubcommands[] = {
    {"xinfo|consumers", 4, kRead, {2, 2, 1}, XInfoConsumers, nullptr,
     "stream", "5.0.0", "Describes the consumers of a group"},
    {"xinfo|groups", 3, kRead, {2, 2, 1}, XInfoGroups, nullptr,
     "stream", "5.0.0", "Describes the groups of a stream"},
    {"xinfo|help", 2, kLoading | kStale, {}, nullptr, Help,
     "stream", "5.0.0", "Lists the subcommands"},
    {"xinfo|stream", -3, kRead, {2, 2, 1}, XInfoStream, nullptr,
     "stream", "5.0.0", "Describes a stream"},
};

inline constexpr Command kStreamCommands[] = {
    {"xack", -4, kWrite | kFast | kKeepsWatches, {1, 1, 1}, XAck, nullptr,
     "stream", "5.0.0", "Removes entries from a group's pending list"},
    {"xackdel", -6, kWrite | kFast, {1, 1, 1}, XAckDel, nullptr,
     "stream", "8.2.0", "Acknowledges entries for a group and deletes them"},
    {"xadd", -5, kWrite | kGrows | kPacks | kFast, {1, 1, 1}, XAdd, nullptr,
     "stream", "5.0.0", "Adds an entry to the end of a stream"},
    {"xautoclaim", -6,
     kWrite | kReturnsValues | kFast | kKeepsWatches, {1, 1, 1}, XAutoClaim, nullptr,
     "stream", "6.2.0", "Finds idle pending entries and gives them to a consumer"},
    {"xcfgset", -2, kWrite | kFast | kKeepsWatches | kNewerEffect, {1, 1, 1}, XCfgSet, nullptr,
     "stream", "8.6.0", "Sets how long and how many messages of each producer a stream remembers"},
    {"xclaim", -6, kWrite | kReturnsValues | kFast | kKeepsWatches, {1, 1, 1}, XClaim, nullptr,
     "stream", "5.0.0", "Gives the named pending entries to a consumer"},
    {"xdel", -3, kWrite | kFast, {1, 1, 1}, XDel, nullptr,
     "stream", "5.0.0", "Deletes entries of a stream"},
    {"xdelex", -5, kWrite | kFast, {1, 1, 1}, XDelEx, nullptr,
     "stream", "8.2.0", "Deletes entries of a stream with regard to its groups"},
    {"xgroup", -2, 0, {}, nullptr, nullptr,
     "stream", "5.0.0", "Manages the consumer groups of a stream", kXGroupSubcommands},
    {"xidmprecord", 5,
     kWrite | kGrows | kFast | kKeepsWatches | kNewerEffect, {1, 1, 1}, XIdmpRecord, nullptr,
     "stream", "8.6.2", "Records which message of a producer an entry came from"},
    {"xinfo", -2, 0, {}, nullptr, nullptr,
     "stream", "5.0.0", "Inspects streams", kXInfoSubcommands},
    {"xlen", 2, kRead | kFast, {1, 1, 1}, XLen, nullptr,
     "stream", "5.0.0", "Counts the entries of a stream"},
    {"xnack", -7,
     kWrite | kFast | kKeepsWatches | kEndsWaits | kNewerEffect, {1, 1, 1}, XNack, nullptr,
     "stream", "8.8.0", "Releases pending entries for other consumers to claim"},
    {"xpending", -3, kRead, {1, 1, 1}, XPending, nullptr,
     "stream", "5.0.0", "Shows the entries that a group has read and not acknowledged"},
    {"xrange", -4, kRead, {1, 1, 1}, XRange, nullptr,
     "stream", "5.0.0", "Reads the entries between two ids"},
    {"xread", -4,
     kRead | kBlocking | kMovableKeys | Verb::kStreamRead, {.find = XReadKeys}, XRead, nullptr,
     "stream", "5.0.0", "Reads entries after an id from streams, and can wait for them"},
    {"xreadgroup", -7,
     kWrite | kBlocking | kMovableKeys | kKeepsWatches | Verb::kGroupRead, {.find = XReadGroupKeys},
     XReadGroup, nullptr,
     "stream", "5.0.0", "Reads entries as a consumer of a group, and can wait for them"},
    {"xrevrange", -4, kRead, {1, 1, 1}, XRevRange, nullptr,
     "stream", "5.0.0", "Reads the entries between two ids, newest first"},
    {"xsetid", -3, kWrite | kGrows | kFast | kKeepsWatches, {1, 1, 1}, XSetId, nullptr,
     "stream", "5.0.0", "Overwrites the last id and the counters of a stream"},
    {"xtrim", -4, kWrite, {1, 1, 1}, XTrim, nullptr,
     "stream", "5.0.0", "Deletes the oldest entries of a stream"},
};
// clang-format on

}  // namespace server::commands
