// What other values of a node's memory setting would leave for its keys.
#pragma once

#include "server/commands/overview/overview_api.h"
#include "server/shard/shard_loop.h"

namespace server {

overview::MemoryLimit MemoryLimitOf(ShardLoop& loop);

}  // namespace server
