// Commands on keys of any type.
#pragma once

#include "server/call/command.h"
#include "server/commands/command_info.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void Del(Call& call);
void Unlink(Call& call);
void Exists(Call& call);
void Type(Call& call);
void Touch(Call& call);
void Rename(Call& call);
void RenameNx(Call& call);
void Copy(Call& call);
void ObjectEncoding(Call& call);
void ObjectFreq(Call& call);
void ObjectIdleTime(Call& call);
void ObjectRefCount(Call& call);

// clang-format off
inline constexpr Command kObjectSubcommands[] = {
    {"object|encoding", 3, kRead | kNoTouch, {2, 2, 1}, ObjectEncoding, nullptr,
     "generic", "2.2.3", "Names the encoding of a value"},
    {"object|freq", 3, kRead | kNoTouch | Verb::kSparesValue, {2, 2, 1}, ObjectFreq, nullptr,
     "generic", "4.0.0", "Reads the usage counter that LFU eviction keeps for a key"},
    {"object|help", 2, kLoading | kStale, {}, nullptr, Help,
     "generic", "6.2.0", "Lists the subcommands"},
    {"object|idletime", 3, kRead | kNoTouch | Verb::kSparesValue, {2, 2, 1}, ObjectIdleTime, nullptr,
     "generic", "2.2.3", "Counts the seconds since a key was last used"},
    {"object|refcount", 3, kRead | kNoTouch | Verb::kSparesValue, {2, 2, 1}, ObjectRefCount, nullptr,
     "generic", "2.2.3", "Returns 1 for an existing key, since values are never shared"},
};
// clang-format on

// clang-format off
inline constexpr Command kGenericCommands[] = {
    {"del", -2, kWrite | kEachKey | kNeedsNoValue, {1, -1, 1}, Del, nullptr,
     "generic", "1.0.0", "Deletes keys, and frees large values in the background"},
    {"unlink", -2, kWrite | kFast | kEachKey | kNeedsNoValue, {1, -1, 1}, Unlink, nullptr,
     "generic", "4.0.0", "Deletes keys, and frees large values in the background"},
    {"exists", -2, kRead | kFast | kEachKey | kNoTouch | kNeedsNoValue, {1, -1, 1}, Exists, nullptr,
     "generic", "1.0.0", "Counts how many of the keys exist"},
    {"type", 2, kRead | kFast | kNoTouch | kNeedsNoValue, {1, 1, 1}, Type, nullptr,
     "generic", "1.0.0", "Names the type of a key's value"},
    {"touch", -2, kRead | kFast | kEachKey | kNeedsNoValue, {1, -1, 1}, Touch, nullptr,
     "generic", "3.2.1", "Marks keys as recently used"},
    {"rename", 3, kWrite | Verb::kMoveKey, {1, 2, 1}, Rename, nullptr,
     "generic", "1.0.0", "Gives a key another name, replacing any key of that name"},
    {"renamenx", 3, kWrite | kFast | Verb::kMoveKey, {1, 2, 1}, RenameNx, nullptr,
     "generic", "1.0.0", "Gives a key another name unless that name is taken"},
    {"copy", -3, kWrite | kNamesDatabase | kGrows, {1, 2, 1}, Copy, nullptr,
     "generic", "6.2.0", "Duplicates a value under another key"},
    {"object", -2, 0, {}, nullptr, nullptr,
     "generic", "2.2.3", "Inspects how a value is stored", kObjectSubcommands},
};
// clang-format on

}  // namespace server::commands
