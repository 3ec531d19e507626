// Commands that run on several partitions.
#pragma once

#include "server/api/services.h"
#include "server/partition/execution/partition_call.h"

namespace server {

// Runs DBSIZE, KEYS, SCAN, RANDOMKEY, FLUSHALL or FLUSHDB on each partition that this node leads,
// as Redis Cluster does, or on all if it forwards. SWAPDB always runs on all. `call` has one step.
void FanOut(Services& services, PartitionCall call, const OnOutcome& answer);

// Runs a kEachKey command in each of its partitions, not atomically. `call` has one step.
void RunKeyByKey(Services& services, PartitionCall call, const OnOutcome& answer);

}  // namespace server
