// The controller's rules that split, merge and weigh partitions (docs/internals/membership.md).
#pragma once

#include <cstddef>
#include <string>

#include "server/cluster/placement/round.h"

namespace server {

// Such a group holds nothing, not even the decision of a transaction. If it loses its majority, it
// is founded again.
bool NeverHadSlots(const Registry& registry, uint32_t id);

// A node of 0.4.0 may not use transactions before it knows of the first split. Its commands for all
// partitions then visit them one by one, and could miss keys that move meanwhile.
bool AllUseTransactions(const Round& round);

// Runs first, because all other rules must see the present owners of the slots.
void CompleteSlotMoves(Round& round);
// Grants a request or chooses a number, and retires the groups that are no longer needed. Runs
// before any rule that changes a placement.
void ChangeSizing(Round& round);
void FoundGroups(Round& round, TargetCache& cache);
void StartSlotMoves(Round& round);
// While nothing else moves, changes the target placement to even out bytes and load.
void WeighPlacement(const Round& round, TargetCache& cache);

struct ResizeProgress {
  size_t slot_moves = 0;  // Planned or still wanted. At least 1 until all is at rest.
  uint32_t wanted_partitions = 0;
  std::string waiting = {};  // Why no wanted move is running, if that is so.
};
ResizeProgress ResizeProgressOf(const Registry& registry, const ControlFacts& facts);

}  // namespace server
