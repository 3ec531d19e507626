// Keyspace notifications that several commands share.
#pragma once

#include <string_view>

#include "server/call/call.h"

namespace server::commands {

// Reports the removal of elements, followed by "del" if the collection became empty.
inline void NotifyRemoved(Call& call, KeyEvent kind, std::string_view event, std::string_view key,
                          bool emptied) {
  call.Notify(kind, event, key);
  if (emptied) call.Notify(KeyEvent::kGeneric, "del", key);
}

}  // namespace server::commands
