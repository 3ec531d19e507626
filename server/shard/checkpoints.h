// Runs the checkpoints of a shard's partitions in small slices between commands.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "server/client/shard_stats.h"
#include "server/host/host_table.h"

namespace server {

class Checkpoints {
 public:
  Checkpoints(HostTable& hosts, ShardStats& stats) : hosts_(hosts), stats_(stats) {}

  // Checkpoints one partition after another. `done` gets the first error, or an empty string.
  void RunAll(std::function<void(std::string error)> done);
  // Call it every millisecond. Returns false if no checkpoint is running.
  bool Advance();
  void OnEnded(PartitionHost& host, const Checkpointer::Result& result);
  void OnClosed(uint32_t partition);

 private:
  void StartRound();
  void StartNext();

  HostTable& hosts_;
  ShardStats& stats_;
  // The state of RunAll.
  std::vector<std::function<void(std::string)>> running_;
  std::vector<std::function<void(std::string)>> queued_;  // They need the next round.
  std::deque<uint32_t> remaining_;                        // The checkpoint of the first is running.
  bool repeat_first_ = false;  // That checkpoint began before RunAll, and may lack writes.
  std::string error_;
};

}  // namespace server
