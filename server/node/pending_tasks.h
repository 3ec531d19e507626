// Finds the work that this node has yet to finish, and how far each task is. It reads only state
// that exists anyway, so a task cannot forget to report. It runs on the home shard.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/commands/overview/progress_watch.h"
#include "server/shard/shard_group.h"

namespace server {

class PendingTasks {
 public:
  explicit PendingTasks(ShardGroup& shards) : shards_(shards) {}

  // Call it every kSampleMs. `rebalancing` is the registry's revision while data has yet to move.
  void Survey(std::optional<uint64_t> rebalancing);
  const std::vector<overview::PendingTask>& all() const { return watch_.tasks(); }

 private:
  uint64_t UsefulMoveBytes(uint64_t revision);

  ShardGroup& shards_;
  overview::ProgressWatch watch_;
  bool surveying_ = false;
  uint64_t revision_ = 0;
  uint64_t move_bytes_max_ = 0;  // For that revision.
};

}  // namespace server
