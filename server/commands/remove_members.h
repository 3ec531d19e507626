// Shared code of SREM, ZREM and HDEL.
#pragma once

#include <optional>
#include <string_view>

#include "server/call/call.h"
#include "server/commands/count_as.h"
#include "server/commands/notify.h"

namespace server::commands {

// Removes the members in args[2...] from `found` and replies with the number removed. `contains`
// and `remove` take the collection and a member.
template <typename Collection, typename Contains, typename Remove>
void RemoveMembers(Call& call, const storage::HashedKey& key, const Call::Found<Collection>& found,
                   KeyEvent kind, std::string_view event, Contains contains, Remove remove) {
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);
  Collection& collection = *found.value;
  int64_t removed = 0;
  bool emptied = false;
  {
    // Starts at the first existing member, so that the key stays untouched if there is none.
    std::optional<Change> change;
    for (const std::string_view member : call.args.subspan(2)) {
      if (collection.size() == 0) break;
      if (!contains(collection, member)) continue;
      if (!change) change.emplace(call, found.item, key);
      remove(collection, member);
      ++removed;
    }
    emptied = collection.size() == 0;  // ~Change frees an empty collection.
  }
  if (removed > 0) {
    call.LogAsIs();
    CountAs(call, static_cast<size_t>(removed));
    NotifyRemoved(call, kind, event, key.key, emptied);
  }
  call.reply.Integer(removed);
}

}  // namespace server::commands
