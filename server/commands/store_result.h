// Stores the result of SUNIONSTORE, ZRANGESTORE, SORT ... STORE and similar commands under a key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "server/call/call.h"

namespace server::commands {

struct ResultKind {
  storage::Type type;
  KeyEvent event_class;
  std::string_view event;
};

// Replaces the key, whatever its type, and replies with `size`. An empty result deletes the key.
// `fill(item)` must put the `size` elements into the new collection.
template <typename Fill>
void StoreResult(Call& call, std::string_view name, const ResultKind& kind, size_t size,
                 const Fill& fill) {
  call.set_reads(false);
  const storage::HashedKey target = call.Hash(name);
  const bool existed = call.Find(target) != nullptr;
  if (size > 0) {
    storage::Item* item = call.db().Replace(target, kind.type);
    {
      const Change change(call, item, target);
      fill(*item);
    }
    call.LogAsIs();
    call.Notify(kind.event_class, kind.event, name);
  } else if (existed) {
    call.db().Delete(target);
    call.LogAsIs();
    call.Notify(KeyEvent::kGeneric, "del", name);
  }
  call.reply.Integer(static_cast<int64_t>(size));
}

}  // namespace server::commands
