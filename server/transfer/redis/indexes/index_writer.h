// Writes the definitions of search indexes as Redis's search module does. See index_format.h.
#pragma once

#include <expected>
#include <string>

#include "server/call/family.h"

namespace server {

// Returns the record for an RDB file, which is empty if there is no index. The commands are
// untrusted. An error names each index that the format cannot hold.
std::expected<std::string, std::string> EncodeRedisIndexes(const DefiningCommands& commands);

}  // namespace server
