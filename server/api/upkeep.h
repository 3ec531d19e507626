// What a family's background work gets. Each shard calls Family::upkeep for its replicas in every
// tick, and then in short slices between commands for as long as work is left.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/api/services.h"

namespace server {

struct Upkeep {
  Services& services;
  Partition& partition;
  const DefinitionsPtr& definitions;
  std::shared_ptr<const void>& shared;  // The family's own, for all replicas of this shard.
  uint64_t data_bytes;                  // Of all keyspaces of the node.
  uint64_t data_bytes_max;              // 0: no limit.
  std::vector<std::string>& warnings;   // Lines for the log.
  // Unfinished work adds a number here that is not 0, and that changes when the work advances.
  uint64_t& progress;
};

}  // namespace server
