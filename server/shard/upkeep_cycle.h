// Runs the background work of the families, such as indexing, on a shard's replicas.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server/api/services.h"
#include "server/partition/host/host_table.h"
#include "server/shard/shard_loop.h"

namespace server {

class UpkeepCycle {
 public:
  UpkeepCycle(ShardLoop& loop, HostTable& hosts);

  // Has the families look for work. `services` must outlive this.
  void Tick(Services& services);

 private:
  bool Step(uint64_t deadline_ns);
  bool Work(PartitionHost& host, const DefinitionSet& definitions);

  ShardLoop& loop_;
  HostTable& hosts_;
  Services* services_ = nullptr;
  size_t next_host_ = 0;
};

}  // namespace server
