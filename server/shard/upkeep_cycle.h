// Runs the background work of the families, such as indexing, on a shard's replicas.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "server/api/services.h"
#include "server/partition/host/host_table.h"
#include "server/shard/shard_loop.h"

namespace server {

struct Family;

class UpkeepCycle {
 public:
  UpkeepCycle(ShardLoop& loop, HostTable& hosts);

  // Has the families look for work. `services` must outlive this.
  void Tick(Services& services);

 private:
  bool Step(uint64_t deadline_ns);
  bool Work(PartitionHost& host, const DefinitionsPtr& definitions);

  ShardLoop& loop_;
  HostTable& hosts_;
  Services* services_ = nullptr;
  std::map<const Family*, std::shared_ptr<const void>> shared_;  // See Upkeep, like the next two.
  uint64_t data_bytes_ = 0;
  uint64_t data_bytes_max_ = 0;
  size_t next_host_ = 0;
};

}  // namespace server
