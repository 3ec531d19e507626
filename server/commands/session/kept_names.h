// Bounds the channels and keys that a session subscribes to or watches.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "base/memory_budget.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/commands/session/session_call.h"

namespace server {

// Whether the session may keep the call's arguments beside `kept` earlier ones. If not, it has
// replied with an error.
inline bool MayKeepNames(SessionCall& call, size_t kept) {
  constexpr size_t kBytesPerName = 512;
  constexpr size_t kUnaskedBytes = 8 << 10;  // They stay, and there may be thousands of sessions.
  const auto names = call.args.subspan(1);
  size_t bytes = 0;
  for (const std::string_view name : names) bytes += kBytesPerName + 3 * name.size();
  const size_t total_bytes = bytes + kept * (bytes / std::max<size_t>(names.size(), 1));
  if (total_bytes <= kUnaskedBytes ||
      base::Reservation(call.node.state.memory, base::MemoryUse::kWork).Grow(bytes))
    return true;
  call.reply.Error(commands::kNoMemoryForCommand);
  return false;
}

}  // namespace server
