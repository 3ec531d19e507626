// The longest key that a client may create. RocksDB holds up to 45 copies of a key while it writes
// and compacts checkpoints, and cannot ask the budget for them.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "base/memory_budget.h"
#include "server/call/key_positions.h"

namespace server {

inline constexpr size_t kAlwaysAllowedKeyBytes = 64 << 10;
inline constexpr std::string_view kKeyTooLongError =
    "OOM The key is too long: it may take at most 1/1024 of the server's memory limit";

// A longer key that exists can still be read, shrunk, renamed and deleted. `memory` may be null.
inline bool MayCreateTooLongKey(const Command& command, std::span<const std::string_view> args,
                                const base::BudgetRef memory) {
  if (!memory.may_refuse() || !command.Has(kWrite)) return false;
  size_t longest = 0;
  if (command.Has(kGrows | kMayGrow)) {
    (void)ForEachKey(command, args,
                     [&](std::string_view key) { longest = std::max(longest, key.size()); });
  } else if (command.keys.first == 1 && command.keys.last == 2) {  // A source and a destination.
    longest = args[2].size();
  }
  return longest > kAlwaysAllowedKeyBytes && longest > memory.limit_bytes() / 1024;
}

}  // namespace server
