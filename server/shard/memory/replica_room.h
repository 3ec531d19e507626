// Tells a leader how much data its replicas can take from other partitions.
#pragma once

#include <cstdint>

#include "server/cluster/memory/memory_shares.h"
#include "server/shard/shard_loop.h"

namespace server {

MemoryShares OwnMemoryShares(ShardLoop& loop);

// See CommandServices::RoomOnReplicas.
uint64_t MeasureReplicaRoom(ShardLoop& loop, uint32_t partition, uint64_t partition_bytes);

}  // namespace server
