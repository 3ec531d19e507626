// Commands that run on several partitions.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "server/commands/api/services.h"
#include "server/partition/partition_call.h"

namespace server {

// Runs DBSIZE, KEYS, SCAN, RANDOMKEY, FLUSHALL or FLUSHDB on each partition that this node leads,
// as Redis Cluster does, or on all if it forwards. SWAPDB always runs on all. `call` has one step.
// If any part is misrouted, so is the whole.
void FanOut(Services& services, PartitionCall call, const OnOutcome& answer);

// Runs a kEachKey command in each of its partitions, not atomically. `call` has one step.
void RunKeyByKey(Services& services, const PartitionCall& call, const OnOutcome& answer);

// Where a scan of a cluster continues. Its number is below 2^53, because clients keep it in a
// double.
struct ScanCursor {
  uint64_t inner = 0;  // The partition's own cursor.
  uint32_t partition = 0;
  bool operator==(const ScanCursor&) const = default;

  uint64_t Encode(uint32_t partitions) const;
  static ScanCursor Decode(uint64_t cursor, uint32_t partitions);
};

}  // namespace server
