// Runs a shard's part of the passes that DefragSchedule starts.
#pragma once

#include <cstdint>
#include <vector>

#include "server/partition/host/host_table.h"
#include "server/shard/shard_loop.h"
#include "storage/keyspace/defragmenter.h"

namespace server {

class DefragCycle {
 public:
  DefragCycle(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges);

  void Tick();
  bool running() const { return !remaining_.empty(); }

 private:
  bool Step(uint64_t deadline_ns);

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardMemory& gauges_;
  uint64_t pass_ = 0;
  std::vector<uint32_t> remaining_;  // Partitions. The walk is in the last.
  storage::Defragmenter walk_;
};

}  // namespace server
