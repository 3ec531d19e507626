// A keyed hash for strings that clients choose, such as members. With std::hash, a client could
// make any number of them collide.
#pragma once

#include <string_view>

#include "server/call/call.h"

namespace server::commands {

struct SecretHash {
  const Call* call;
  size_t operator()(std::string_view text) const { return call->Hash(text).hash; }
};

}  // namespace server::commands
