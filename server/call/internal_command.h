// Commands of this server's own making, such as "documents.read" and "http.get": the node sends
// them to partitions, and no client that speaks the Redis protocol has a reason to.
#pragma once

#include "server/call/command.h"

namespace server {

inline bool IsInternal(const Command& command) {
  return command.name.find('.') != std::string_view::npos;
}

}  // namespace server
