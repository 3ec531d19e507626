// Internal commands, such as "documents.read" and "http.get". The node sends them to partitions.
// RESP clients have no use for them.
#pragma once

#include "server/call/command.h"

namespace server {

inline bool IsInternal(const Command& command) {
  return command.name.find('.') != std::string_view::npos;
}

}  // namespace server
