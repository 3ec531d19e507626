// Reserves the memory that an undo needs to put removed elements back.
//
// An undo log usually takes over what is removed, and needs none. But the readers of a frozen value
// keep those blocks and nodes too, so an undo has to copy them.
#pragma once

#include <cstddef>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "storage/keyspace/undo_log.h"

namespace server::commands {

// Call it before the change. Returns false after an error reply.
inline bool ReserveForUndo(Call& call, size_t bytes) {
  storage::UndoLog* const undo = storage::UndoLog::Of(call.keyspace());
  if (undo == nullptr || undo->Reserve(call.memory(), bytes)) return true;
  call.reply.Error(kNoMemoryForCommand);
  return false;
}

// The same for a removal from the value at this address. It seldom calls `removed_bytes`.
inline bool MayRemove(Call& call, const void* value_address, const auto& removed_bytes) {
  if (!call.keyspace().has_undo_log() || call.keyspace().CountReaders(value_address) == 0)
    return true;
  return ReserveForUndo(call, removed_bytes());
}

// The same for the members in args[2...] of a set or sorted set. `item` may be null.
inline bool MayRemoveMembers(Call& call, const storage::Item* item) {
  if (item == nullptr) return true;
  return MayRemove(call, item->value_address(), [&call] {
    size_t bytes = 0;
    for (const std::string_view member : call.args.subspan(2))
      bytes += CopyBytes(member) + kElementOverheadBytes;
    return bytes;
  });
}

}  // namespace server::commands
