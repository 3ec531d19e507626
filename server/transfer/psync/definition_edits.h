// Changes the node's definitions on behalf of a Redis master or file.
#pragma once

#include <functional>
#include <string>

#include "server/api/services.h"
#include "server/transfer/redis/redis_data.h"

namespace server {

// `edit` returns an error text, or an empty string. A library that does not compile is an error
// too.
DefinitionEdit LibraryEdit(Services& services, std::function<std::string(LibraryCodes&)> edit);

// Replaces all function libraries, and the search indexes and aliases that the data names. Other
// indexes stay, because a replica of Redis gets its indexes from its own clients.
DefinitionEdit EditForLoad(Services& services, const RedisData& data);

}  // namespace server
