// Combines the shards' measurements into the fitness and the memory level that the node announces.
#pragma once

#include <cstdint>
#include <vector>

#include "server/cluster/fitness.h"
#include "server/cluster/memory_level.h"
#include "server/shard/shard_group.h"

namespace server {

class NodeLoad {
 public:
  NodeLoad(const Settings& settings, ShardGroup& shards) : settings_(settings), shards_(shards) {}

  Unfit UpdateFitness(uint64_t now_ms, bool stopping);
  void OnMemory(size_t shard, std::vector<PartitionMemory> partitions);
  uint64_t memory_level() const { return memory_level_; }

 private:
  const Settings& settings_;
  ShardGroup& shards_;
  Fitness fitness_;
  std::vector<std::vector<PartitionMemory>> memory_;  // The last report of each shard.
  uint64_t memory_level_ = 0;
};

}  // namespace server
