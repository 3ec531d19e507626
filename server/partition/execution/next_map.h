// What the sender of a command does after Outcome::Status::kMisrouted.
//
// A command carries the epoch under which it was routed, and a partition returns the commands of
// older epochs. Checking the epoch instead of each key's slot costs one comparison, and also covers
// commands without keys, such as FLUSHALL.
#pragma once

#include <cstdint>
#include <functional>

#include "discovery/partition_map.h"
#include "server/partition/execution/outcome.h"

namespace server {

// Runs the task a millisecond later.
using RunSoon = std::function<void(std::function<void()> task)>;

struct Rerouting {
  std::function<void()> again;  // Routes the command under the new map.
  OnOutcome fail;               // Gets the client's error if no map comes within some seconds.
};

// Waits until the map has another version. It never continues at once. The map must outlive the
// tasks of `soon`.
void AwaitNextMap(const discovery::PartitionMap& map, uint64_t version, const RunSoon& soon,
                  Rerouting then, int checks_left = 5000);

}  // namespace server
