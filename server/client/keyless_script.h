// Runs a script that declares no keys in a cluster.
#pragma once

#include <cstdint>

#include "server/api/services.h"

namespace server {

// The script starts in `partition`. If the first key that it uses belongs to another one, it has
// done nothing yet and starts again there. That is limited, because it may pick keys at random.
void RunKeylessScript(Services& services, const Deferred& script, uint32_t partition,
                      int moves_left = 3);

}  // namespace server
