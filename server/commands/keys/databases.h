// Commands between databases. A key's slot is the same in all of them.
#pragma once

#include "server/commands/command.h"

namespace server::commands {

void Move(Call& call);
void SwapDb(Call& call);

// clang-format off
inline constexpr Command kDatabaseCommands[] = {
    {"move", 3, kWrite | kFast, {1, 1, 1}, Move, nullptr,
     "generic", "1.0.0", "Transfers a key to another database"},
    {"swapdb", 3, kWrite | kFast | kDangerous | kAllKeys, {}, SwapDb, nullptr,
     "server", "4.0.0", "Exchanges the contents of two databases"},
};
// clang-format on

}  // namespace server::commands
