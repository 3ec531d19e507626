// Chooses the moves that give each wanted partition an equal number of slots, and each isolated
// slot a partition of its own. It is pure, and keeps no state between moves.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <vector>

#include "discovery/partition_map.h"

namespace server {

struct SlotGoal {
  uint32_t partitions = 1;  // Those from this id on are emptied.
  discovery::SlotSet isolated = {};
  std::set<uint32_t> skewed = {};    // These keep their slots.
  std::set<uint32_t> to_halve = {};  // Skewed ones that give half of them to an empty partition.
};

struct SlotLimits {
  size_t moves_max = 0;  // Including those that the map lists.
  std::function<bool(uint32_t partition)> is_ready;
  // Returns up to `count` of the offered slots that can move now. The planner plans their move.
  std::function<discovery::SlotSet(const discovery::SlotMove& offered, uint32_t count)> reserve;
};

// Picks `count` slots so that few ranges result: first those next to the receiver's, then the
// shortest ranges. A lower count picks a subset.
discovery::SlotSet PickSlots(const discovery::SlotSet& offered, const discovery::SlotSet& receiver,
                             uint32_t count);

// Returns further moves, without epochs. No two of them share a partition.
std::vector<discovery::SlotMove> PlanSlotMoves(const discovery::PartitionMap& map,
                                               const SlotGoal& goal, const SlotLimits& limits);

// Counts the partitions that will still have the wrong slots after the map's moves.
size_t CountMisfits(const discovery::PartitionMap& map, const SlotGoal& goal);

}  // namespace server
