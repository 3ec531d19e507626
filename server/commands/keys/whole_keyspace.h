// Commands on all keys of a database. Each handler serves one partition; the server asks every
// partition and merges the replies.
#pragma once

#include <string>

#include "server/call/command.h"
#include "storage/keyspace/keyspace.h"

namespace server::commands {

void DbSize(Call& call);
void Keys(Call& call);
void Scan(Call& call);
void RandomKey(Call& call);
void FlushDb(Call& call);
void FlushAll(Call& call);
// keys.flush set [database|* [set...]]: the effect of a flush in another cluster, whose partition
// had only the keys of a KeySet. Each standby that passes it on adds the set of its own partition.
void ApplyPartialFlush(Call& call);

// clang-format off
inline constexpr Command kWholeKeyspaceCommands[] = {
    {"dbsize", 1, kRead | kFast | kAllKeys | kRevealsNoData | Verb::kCountKeys, {}, DbSize, nullptr,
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
    {"keys.flush", -2, kWrite | kAllKeys | kInternal | kOwnEffect, {}, ApplyPartialFlush, nullptr,
     "server", "", "Internal: deletes the keys of some slots"},
};
// clang-format on

// A line "db<index>=<keys>,<keys that expire>,<sum of their TTLs in ms>" for each database in use,
// and "hashes<index>=<count>" if some of its hashes have deadlines of fields.
std::string DescribeDatabases(const storage::Keyspace& keyspace, int64_t now_ms);

// Commands between databases. A key's slot is the same in all of them.
void Move(Call& call);
void SwapDb(Call& call);

// clang-format off
inline constexpr Command kDatabaseCommands[] = {
    {"move", 3, kWrite | kNamesDatabase | kFast | Verb::kMoveKey, {1, 1, 1}, Move, nullptr,
     "generic", "1.0.0", "Transfers a key to another database"},
    {"swapdb", 3,
     kWrite | kFast | kDangerous | kAllKeys | Verb::kSwapDatabases, {}, SwapDb, nullptr,
     "server", "4.0.0", "Exchanges the contents of two databases"},
};
// clang-format on

}  // namespace server::commands
