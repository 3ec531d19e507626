// Commands between databases. A key's slot is the same in all of them.
#pragma once

#include <string>

#include "server/call/command.h"
#include "storage/keyspace/keyspace.h"

namespace server::commands {

// A line "db<index>=<keys>,<keys that expire>,<sum of their TTLs in ms>" for each database in use.
std::string DescribeDatabases(const storage::Keyspace& keyspace, int64_t now_ms);

void Move(Call& call);
void SwapDb(Call& call);

// clang-format off
inline constexpr Command kDatabaseCommands[] = {
    {"move", 3, kWrite | kFast, {1, 1, 1}, Move, nullptr,
     "generic", "1.0.0", "Transfers a key to another database"},
    {"swapdb", 3,
     kWrite | kFast | kDangerous | kAllKeys | Verb::kSwapDatabases, {}, SwapDb, nullptr,
     "server", "4.0.0", "Exchanges the contents of two databases"},
};
// clang-format on

}  // namespace server::commands
