// Commands that run on several partitions.
#pragma once

#include "server/api/services.h"
#include "server/api/session.h"
#include "server/partition/execution/partition_call.h"

namespace server {

// Runs DBSIZE, KEYS, SCAN, RANDOMKEY, FLUSHALL, FLUSHDB or SWAPDB on the partitions that
// KeyspaceCoverage selects. `call` has one step.
void FanOut(Services& services, const Session& session, PartitionCall call,
            const OnOutcome& answer);

// Runs a kEachKey command in each of its partitions, not atomically. `call` has one step.
void RunKeyByKey(Services& services, PartitionCall call, const OnOutcome& answer);

}  // namespace server
