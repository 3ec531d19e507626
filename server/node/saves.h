// Checkpoints of the whole node: SAVE, BGSAVE and Redis's save points.
//
// Partitions also take checkpoints by themselves when their logs grow.
#pragma once

#include <atomic>
#include <cstdint>
#include <ctime>
#include <functional>
#include <string>

#include "server/admin/node_status.h"
#include "server/shard/shard_group.h"

namespace server {

class Saves {
 public:
  static constexpr const char* kAlreadyRunning = "a checkpoint is under way";

  Saves(const Settings& settings, ShardGroup& shards) : settings_(settings), shards_(shards) {}

  void Tick(uint64_t now_ms);

  // Any shard may call the rest. `done` runs on the shard `caller`, and gets the first error.
  void Start(size_t caller, const std::function<void(std::string error)>& done);
  SaveStatus status() const {
    return {
        .running = running_, .began_s = began_s_, .last_s = last_s_, .last_took_s = last_took_s_};
  }

 private:
  void OnEnded(bool ok);

  const Settings& settings_;
  ShardGroup& shards_;
  std::atomic<bool> running_ = false;
  std::atomic<int64_t> began_s_ = 0;
  std::atomic<int64_t> last_s_ = std::time(nullptr);  // As in Redis, the start counts as a save.
  std::atomic<int64_t> last_took_s_ = -1;
  std::atomic<bool> last_ok_ = true;
  // Only Tick uses these.
  uint64_t checked_ms_ = 0;
  uint64_t saved_ms_ = 0;
  uint64_t tried_ms_ = 0;
  int64_t seen_last_s_ = 0;
};

}  // namespace server
