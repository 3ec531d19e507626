#include "server/node/healing_events.h"

#include <algorithm>
#include <set>

#include "server/shard/memory/data_budget.h"
#include "server/shard/replicas/partition_settings.h"
#include "server/shard/shard.h"
#include "storage/disk/file.h"

namespace server {
namespace {

NodeRoom MeasureRoom(const Settings& settings, const ShardGroup& shards) {
  NodeRoom room{.stored_bytes = SumOverShards(shards, &ShardMemory::data_bytes)};
  // A node that may evict any key is always full, and makes room.
  const storage::EvictionPolicy eviction = EvictionOf(settings);
  const bool evicts =
      eviction.order != storage::EvictionPolicy::Order::kNone && !eviction.only_expiring;
  if (const uint64_t budget = DataBudget(shards, settings); budget != 0 && !evicts)
    room.spare_bytes = budget - std::min(budget, room.stored_bytes);
  // A checkpoint needs its space a second time while it is replaced.
  const auto space = storage::SystemDisk().Space(settings.dir);
  room.spare_bytes = std::min<uint64_t>(room.spare_bytes, space ? space->available_bytes / 2 : 0);
  return room;
}

}  // namespace

void AddHealingEvents(const Settings& settings, ShardGroup& shards, ClusterEvents& events) {
  events.lease = [&shards](uint64_t until_ms) {
    shards.OnAll([until_ms](Shard& shard) { shard.replicas().SetNodeLease(until_ms); });
  };
  events.busy = [&shards] { return shards.shared().busy.busy(shards[0].monotonic_ms()); };
  events.room = [&settings, &shards] { return MeasureRoom(settings, shards); };
}

void IgnoreFencedNodes(const Registry& registry, ShardGroup& shards) {
  std::set<raft::NodeId> fenced;
  for (const auto& [node, since] : registry.healing.fenced) fenced.insert(node);
  shards.OnAll([fenced](Shard& shard) { shard.peers().SetFenced(fenced); });
}

}  // namespace server
