// How SUNIONSTORE, ZRANGESTORE, SORT ... STORE and their like put their result under a key.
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

// The result takes the place of whatever was there, of any type. An empty one leaves nothing.
// `fill(item)` puts its `size` elements into a new collection. Replies the size.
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
