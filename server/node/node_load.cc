#include "server/node/node_load.h"

#include <utility>

namespace server {

Unfit NodeLoad::UpdateFitness(uint64_t now_ms, bool stopping) {
  // A long command would take as long on any other node.
  const uint64_t excuse = shards_.shared().busy.busy(now_ms) ? SlowClock::kSlowdown : 1;
  return fitness_.Update(now_ms, {.stopping = stopping,
                                  .to_apply = shards_.Max(&ShardStats::entries_to_apply),
                                  .log_full = shards_.Max(&ShardStats::log_is_full) != 0,
                                  .write_ms = shards_.Max(&ShardStats::log_write_ms),
                                  .iteration_ms = shards_.Max(&ShardStats::iteration_ms) / excuse});
}

void NodeLoad::OnMemory(size_t shard, std::vector<PartitionMemory> partitions) {
  memory_.resize(shards_.size());
  memory_[shard] = std::move(partitions);
  if (shard != 0) return;  // One update for each round of reports is enough.
  std::vector<PartitionMemory> all;
  for (const auto& own : memory_) all.insert(all.end(), own.begin(), own.end());
  const auto maxmemory = static_cast<uint64_t>(settings_.maxmemory);
  memory_level_ =
      maxmemory == 0 ? 0 : RoundedMemoryLevel(MemoryLevel(all, maxmemory), memory_level_);
}

}  // namespace server
