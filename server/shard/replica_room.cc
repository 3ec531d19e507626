#include "server/shard/replica_room.h"

#include <algorithm>
#include <bit>

#include "server/shard/data_budget.h"

namespace server {

MemoryShares OwnMemoryShares(ShardLoop& loop) {
  constexpr uint64_t kUnlimited = uint64_t{1} << 62;
  MemoryShares own{DataBudget(loop.group(), loop.settings()),
                   loop.shared().memory_board.OwnReplicas()};
  if (own.budget == 0) return own;
  const uint64_t exact = loop.shared().memory.data_budget.load(std::memory_order_relaxed);
  const uint64_t step = std::bit_floor(exact / 16 + 1);  // Every change is sent to all nodes.
  own.capacity = exact == 0 ? kUnlimited : exact / step * step;
  return own;
}

ReplicaRoom MeasureReplicaRoom(ShardLoop& loop, uint32_t partition, uint64_t partition_bytes) {
  ReplicaRoom room;
  const auto add = [&](const MemoryShares& node) {
    if (node.budget == 0) return;
    uint64_t used = partition_bytes;  // The leader's size is newer than any announcement.
    for (const ReplicaMemory& replica : node.replicas)
      used += replica.partition != partition ? replica.bytes : 0;
    const auto left_of = [used](uint64_t limit) {
      return std::max(limit + OverdraftOf(limit), used) - used;
    };
    room.in_budget = std::min(room.in_budget, left_of(node.budget));
    room.in_process = std::min(room.in_process, left_of(std::max(node.budget, node.capacity)));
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
