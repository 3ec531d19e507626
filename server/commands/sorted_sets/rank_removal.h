// The memory for removing a range of a sorted set.
#pragma once

#include <cstddef>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/commands/undo_memory.h"
#include "storage/types/sorted_set.h"

namespace server::commands {

// The ranks must exist, and `count` must not be 0. Returns false after an error reply.
inline bool MayRemoveRanks(Call& call, const storage::SortedSet& set, size_t first, size_t count) {
  if (call.applying()) return true;
  const auto removed_bytes = [&] {
    size_t bytes = 0;
    set.ForRange(first, first + count - 1, /*reverse=*/false, [&](std::string_view member, double) {
      bytes += CopyBytes(member) + kElementOverheadBytes;
      return true;
    });
    return bytes;
  };
  return MayRemove(call, set.address(), removed_bytes) &&
         call.MayUse(BytesToPreserve(call.keyspace(), set.address(), count));
}

}  // namespace server::commands
