#include "server/client/client_writes.h"

#include <utility>

namespace server {

// Moves may complete in any order.
discovery::SlotEpoch ClientWrites::SettledEpochOf(const discovery::PartitionMap& map) {
  discovery::SlotEpoch settled = map.last_epoch();
  for (const discovery::SlotMove& move : map.moves()) settled = std::min(settled, move.epoch - 1);
  return settled;
}

bool ClientWrites::FollowMoves(const discovery::PartitionMap& map) {
  if (std::exchange(version_, map.version()) == map.version()) return false;
  const discovery::SlotEpoch before = std::exchange(settled_, SettledEpochOf(map));
  const auto has_changed = [&](const Write& write) {
    return map.EpochOf(write.partition) > before;
  };
  if (std::erase_if(writes_, has_changed) == 0) return false;
  last_ = 0;
  for (uint32_t partition = 0; partition < map.partitions(); ++partition) {
    if (map.EpochOf(partition) > before && !map.SlotsOf(partition).empty()) Note(partition, 0);
  }
  return true;
}

}  // namespace server
