// Stores the result of ZUNIONSTORE, ZRANGESTORE and similar commands under the key at args[1].
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "server/call/call.h"
#include "server/call/command_memory.h"

namespace server::commands {

using Scored = std::pair<std::string, double>;

struct ScoredStoreOptions {
  std::string_view event;
  size_t longest = 0;        // The size of the longest member, if it is to select the encoding.
  bool logs_result = false;  // Logs ZADD instead of the command.
};

// Adds what it takes to store one member. With `logs_result`, it becomes a part of a ZADD.
inline void AddScoredNeed(std::string_view member, bool logs_result, MemoryNeed& need) {
  need.stored += CopyBytes(member) + kElementOverheadBytes * 3 / 2;
  if (!logs_result) return;
  need.used += 2 * kElementOverheadBytes;
  need.logged += LoggedBytes(member) + LoggedBytes({});
}

// Replies with the number of members, or with an error if `memory` has refused any.
void StoreScored(Call& call, std::span<const Scored> members, const ScoredStoreOptions& options,
                 CommandMemory& memory);

}  // namespace server::commands
