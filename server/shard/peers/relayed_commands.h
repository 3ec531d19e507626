// Runs session commands such as CLIENT LIST for the clients of other nodes.
#pragma once

#include <functional>
#include <string>

#include "server/api/services.h"
#include "server/cluster/relay.h"

namespace server {

// `answer` gets the reply in RESP2.
void RunRelayedCommand(Services& services, const RelayMessage& question,
                       const std::function<void(std::string)>& answer);

}  // namespace server
