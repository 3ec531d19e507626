// For commands that change several elements at once.
#pragma once

#include <cstddef>

#include "server/call/call.h"
#include "storage/keyspace/change_count.h"

namespace server::commands {

// What a command logs is one change, for save points. One that calls this, too, has made `changes`:
// the elements that it added, changed or removed, as Redis counts them.
inline void CountAs(Call& call, size_t changes) {
  storage::CountChanges(call.keyspace(), changes - 1);  // May be a step back, from 1 to 0.
}

}  // namespace server::commands
