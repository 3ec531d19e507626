// What the sender of a command does after Outcome::Status::kMisrouted.
#pragma once

#include <cstdint>
#include <functional>

#include "discovery/partition_map.h"

namespace server {

// Runs the task a millisecond later.
using RunSoon = std::function<void(std::function<void()> task)>;

// Calls `done` with true once the map has another version, and with false after some seconds. It
// never calls it at once. The map must outlive the tasks of `soon`.
void AwaitNextMap(const discovery::PartitionMap& map, uint64_t version, const RunSoon& soon,
                  std::function<void(bool changed)> done, int checks_left = 5000);

}  // namespace server
