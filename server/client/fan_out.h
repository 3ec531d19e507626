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
void FanOut(Services& services, PartitionCall call, std::function<void(std::string reply)> answer);

// Where a scan of a cluster continues. Its number is below 2^53, because clients keep it in a
// double.
struct ScanCursor {
  uint64_t inner = 0;  // The partition's own cursor.
  uint32_t partition = 0;
  bool operator==(const ScanCursor&) const = default;

  uint64_t Encode(uint32_t partitions) const;
  static ScanCursor Decode(uint64_t cursor, uint32_t partitions);
};

struct CommandPart {
  uint32_t partition = 0;
  Deferred command;  // RunParts sets its answer.
};

// `done` gets the replies in the order of the parts.
void RunParts(Services& services, std::vector<CommandPart> parts,
              std::function<void(std::vector<std::string> replies)> done);

}  // namespace server
