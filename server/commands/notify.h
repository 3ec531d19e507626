// What handlers tell listeners to keyspace notifications, where several commands say the same.
#pragma once

#include <string_view>

#include "server/call/call.h"

namespace server::commands {

// Elements have left a collection, and with the last of them its key is gone.
inline void NotifyRemoved(Call& call, KeyEvent kind, std::string_view event, std::string_view key,
                          bool emptied) {
  call.Notify(kind, event, key);
  if (emptied) call.Notify(KeyEvent::kGeneric, "del", key);
}

}  // namespace server::commands
