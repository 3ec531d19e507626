// The memory use of the process, for INFO and MEMORY.
#pragma once

#include <functional>

#include "server/admin/stats_sampler.h"
#include "server/commands/observing/memory_report.h"

namespace server {

// Asks every shard. `done` runs on the thread of `caller`.
void GatherMemory(Shard& caller, const StatsSampler& sampler,
                  std::function<void(const MemoryReport&)> done);

}  // namespace server
