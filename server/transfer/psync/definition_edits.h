// Changes the node's definitions on behalf of a Redis master or file.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/api/services.h"
#include "server/transfer/redis/redis_data.h"

namespace server {

// Replaces all function libraries, and the search indexes and aliases that the data names. Other
// indexes stay, because a replica's own clients may define them. A library that does not compile is
// an error.
DefinitionEdit EditForLoad(Services& services, const RedisData& data);

// The commands of one unit of a master's stream.
struct StreamDefinitions {
  DefiningCommands functions;
  DefiningCommands indexes;
  std::vector<std::string> warnings;  // From the last run of the edit.
};
DefinitionEdit EditForStream(Services& services, const std::shared_ptr<StreamDefinitions>& unit);

}  // namespace server
