// maxmemory-clients
#pragma once

#include "server/shard/clients.h"

namespace server {

// Closes the largest clients until the others fit. If another shard has the largest, it goes first.
void LimitClientMemory(ShardLoop& loop, Clients& clients);

}  // namespace server
