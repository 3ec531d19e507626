// Runs the background work of the families, such as indexing, on a shard's replicas.
#pragma once

#include <cstddef>

#include "server/api/services.h"
#include "server/partition/host/host_table.h"
#include "server/shard/shard_loop.h"

namespace server {

class UpkeepCycle {
 public:
  UpkeepCycle(ShardLoop& loop, HostTable& hosts)
      : loop_(loop), hosts_(hosts), next_slice_(loop.events(), [this] { RunSlice(); }) {}

  // Starts a series of slices, unless one is running. `services` must outlive this.
  void Tick(Services& services);

 private:
  void RunSlice();
  bool Work(PartitionHost& host, const DefinitionSet& definitions);

  ShardLoop& loop_;
  HostTable& hosts_;
  Services* services_ = nullptr;
  Timer next_slice_;
  bool running_ = false;
  size_t next_host_ = 0;
};

}  // namespace server
