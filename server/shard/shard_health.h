// Measures the condition of a shard, for the node's fitness, INFO and the log.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/shard/replicas/shard_log.h"

namespace server {

class ShardHealth {
 public:
  ShardHealth(ShardLoop& loop, HostTable& hosts, ShardLog& log);

  // `tick_ms` is the time since the last tick. It grows when iterations take long.
  void MeasureFitness(uint64_t tick_ms, uint64_t slow_read_ms);
  // Copies the partitions' counts into the shard's counters.
  void PublishStats();
  // Updates ShardState::cluster_is_down.
  void CheckCoverage();
  // Logs the progress of replicas that have been loading for more than a second.
  void LogLoading();
  // What the leaders have last told INFO of their databases, by partition.
  std::map<uint32_t, std::string>& remote_databases() { return remote_databases_; }

 private:
  void WatchLogGrowth(uint64_t log_bytes);

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardLog& log_;
  double mean_tick_ms_ = 0;
  bool checkpoint_failed_ = false;
  uint64_t log_bytes_ = 0;
  uint64_t disk_busy_until_ms_ = 0;
  std::vector<uint64_t> leaderless_since_ms_;  // By partition; 0 if it has a leader.
  std::map<uint32_t, std::string> remote_databases_;
};

}  // namespace server
