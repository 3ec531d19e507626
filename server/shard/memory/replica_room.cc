#include "server/shard/memory/replica_room.h"

#include <algorithm>
#include <bit>

#include "server/shard/memory/data_budget.h"
#include "server/shard/tiering/compression.h"

namespace server {

MemoryShares OwnMemoryShares(ShardLoop& loop) {
  constexpr uint64_t kUnlimited = uint64_t{1} << 62;
  MemoryShares own{DataBudget(loop.group(), loop.settings()),
                   loop.shared().memory_board.OwnReplicas()};
  own.feeds_redis = loop.shared().memory.change_streams != 0;
  if (own.budget == 0) return own;
  own.compresses = Compresses(loop);
  own.work_bytes = loop.shared().memory.work_bytes;
  own.disk_room = loop.shared().memory.tier_disk_room;
  const uint64_t exact = loop.shared().memory.data_budget.load(std::memory_order_relaxed);
  const uint64_t margin = SumOverShards(loop.group(), &ShardMemory::dictionary_margin_bytes);
  // Every change is sent to all nodes.
  const uint64_t step = std::bit_floor(exact / (margin == 0 ? 16 : 128) + 1);
  own.capacity = exact == 0 ? kUnlimited : (exact + margin) / step * step;
  return own;
}

uint64_t MeasureReplicaRoom(ShardLoop& loop, uint32_t partition, uint64_t partition_bytes) {
  uint64_t room = UINT64_MAX;
  const auto add = [&](const MemoryShares& node) {
    if (node.budget == 0) return;
    uint64_t used = partition_bytes;  // The leader's size is newer than any announcement.
    for (const ReplicaMemory& replica : node.replicas)
      used += replica.partition != partition ? replica.bytes : 0;
    const uint64_t limit = std::max(node.budget, node.capacity);
    room = std::min(room, std::max(limit + OverdraftOf(limit), used) - used);
  };
  add(OwnMemoryShares(loop));
  const PartitionPlacement* placement = loop.state().PlacementOf(partition);
  if (placement == nullptr) return room;
  const Topology& topology = *loop.state().topology;
  for (const raft::NodeId id : placement->replicas) {
    const ClusterNode* node = topology.Find(id);
    if (id == topology.self || node == nullptr || !node->connected) continue;
    if (const auto shares = loop.shared().memory_board.Peer(id)) add(*shares);
  }
  return room;
}

}  // namespace server
