// maxmemory: gives each partition its share, and evicts what commands have not evicted.
#pragma once

#include <cstdint>

#include "server/host/host_table.h"
#include "server/shard/clients.h"
#include "server/shard/shard_loop.h"

namespace server {

// In a cluster, the node with the least memory among the partition's replicas decides.
uint64_t MemoryMaxOf(const ShardState& state, const PartitionHost& host);

class MemoryLimit {
 public:
  MemoryLimit(ShardLoop& loop, HostTable& hosts, ShardOwner& node)
      : loop_(loop), hosts_(hosts), node_(node) {}

  // Updates the partitions' limits, and reports their sizes to the node.
  void Share();
  // Needed when the limit was lowered, or when other partitions have grown.
  void Evict();

 private:
  ShardLoop& loop_;
  HostTable& hosts_;
  ShardOwner& node_;
  bool limited_ = true;  // False if no node had a limit at the last Share.
};

}  // namespace server
