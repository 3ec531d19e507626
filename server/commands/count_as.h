// For commands that change several elements at once.
#pragma once

#include <cstddef>

#include "server/call/call.h"
#include "storage/keyspace/change_count.h"

namespace server::commands {

// Counts the command as `changes` changes for save points, instead of one. Like Redis, callers
// count the elements that they added, changed or removed.
inline void CountAs(Call& call, size_t changes) {
  storage::CountChanges(call.keyspace(), changes - 1);  // Subtracts one if `changes` is 0.
}

}  // namespace server::commands
