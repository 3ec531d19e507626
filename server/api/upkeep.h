// What a family's background work gets. Each shard calls Family::upkeep for its replicas in every
// tick, and then in short slices between commands for as long as work is left.
#pragma once

#include <cstdint>

#include "server/api/services.h"

namespace server {

struct Upkeep {
  Services& services;
  Partition& partition;
  const DefinitionSet& definitions;
  bool may_grow;  // False: the process is short of memory.
  // Unfinished work adds a number here that is not 0, and that changes when the work advances.
  uint64_t& progress;
};

}  // namespace server
