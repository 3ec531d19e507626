// Commands on all keys of a database. Each handler serves one partition; the server asks every
// partition and merges the replies.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void DbSize(Call& call);
void Keys(Call& call);
void Scan(Call& call);
void RandomKey(Call& call);
void FlushDb(Call& call);
void FlushAll(Call& call);

// clang-format off
inline constexpr Command kWholeKeyspaceCommands[] = {
    {"dbsize", 1, kRead | kFast | kAllKeys | Verb::kCountKeys, {}, DbSize, nullptr,
     "server", "1.0.0", "Counts the keys of the current database"},
    {"keys", 2, kRead | kAllKeys | kDangerous | Verb::kListKeys, {}, Keys, nullptr,
     "generic", "1.0.0", "Lists the keys whose names match a pattern"},
    {"scan", -2, kRead | kAllKeys | Verb::kScanKeys, {}, Scan, nullptr,
     "generic", "2.8.0", "Lists keys a batch at a time"},
    {"randomkey", 1, kRead | kAllKeys | Verb::kPickKey, {}, RandomKey, nullptr,
     "generic", "1.0.0", "Picks a key at random"},
    {"flushdb", -1, kWrite | kAllKeys | kDangerous | Verb::kFlushDatabase, {}, FlushDb, nullptr,
     "server", "1.0.0", "Empties the current database"},
    {"flushall", -1, kWrite | kAllKeys | kDangerous | Verb::kFlushAll, {}, FlushAll, nullptr,
     "server", "1.0.0", "Empties every database"},
};
// clang-format on

}  // namespace server::commands
