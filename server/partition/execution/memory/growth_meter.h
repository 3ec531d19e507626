// Measures what writes add to a full partition although maxmemory does not refuse them, such as
// deadlines and pending entries. A kind of command that keeps growing has to ask the budget. Kinds
// that shrink the data never do, so a full store can always be emptied. In an exhausted process,
// each growing write asks.
#pragma once

#include <unordered_map>

#include "server/call/attempt_budget.h"
#include "server/call/command.h"
#include "server/partition/execution/memory/eviction.h"

namespace server {

class GrowthMeter {
 public:
  GrowthMeter(const PartitionState& state, const Eviction& eviction, AttemptBudget& memory)
      : state_(state), eviction_(eviction), memory_(memory) {}

  bool Watches(Flags flags) const {
    if ((flags & kWrite) == 0) return false;
    return (flags & kGrows) != 0 ? eviction_.exhausted() : eviction_.over_memory();
  }
  // For a watched command. If it returns false, the budget has noted the lack.
  bool Allows(const Command& command);
  void OnRan(const Command& command, size_t key_bytes_before);

 private:
  struct Growth {
    size_t unasked_bytes = 0;
    size_t excess_bytes = 0;  // The command's part of `excess_bytes_`.
  };

  const PartitionState& state_;
  const Eviction& eviction_;
  AttemptBudget& memory_;
  std::unordered_map<const Command*, Growth> growth_;
  size_t excess_bytes_ = 0;  // What watched commands have added beyond the partition's limit.
};

}  // namespace server
