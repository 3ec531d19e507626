// Runs a shard's part of the passes that DefragSchedule starts, one slice in each tick.
#pragma once

#include <cstdint>
#include <vector>

#include "server/partition/host/host_table.h"
#include "server/shard/shard_loop.h"
#include "storage/keyspace/defragmenter.h"

namespace server {

class DefragCycle {
 public:
  DefragCycle(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges)
      : loop_(loop), hosts_(hosts), gauges_(gauges) {}

  void Tick();
  bool running() const { return !remaining_.empty(); }

 private:
  void RunSlice(uint64_t deadline_ns);

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardMemory& gauges_;
  uint64_t pass_ = 0;
  std::vector<uint32_t> remaining_;  // Partitions. The walk is in the last.
  storage::Defragmenter walk_;
  uint64_t paused_ns_ = 0;  // The end of the last slice.
};

}  // namespace server
