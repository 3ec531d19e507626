// Stops a script or transaction whose many small writes would exhaust the memory. The budget
// measures the process, so each request also accounts for the undo log, held messages and events.
#pragma once

#include <cstddef>

#include "base/packed_strings.h"
#include "server/call/attempt_budget.h"
#include "server/partition/execution/memory/eviction.h"
#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_state.h"

namespace server {

class WriteMeter {
 public:
  WriteMeter(const PartitionState& state, const OpenEntry& entry, const Eviction& eviction,
             AttemptBudget& memory);

  // Asks for a whole transaction, whose space in the entry the caller then reserves. The caller
  // keeps `entry_memory` until the transaction has run.
  bool Admit(size_t bytes, bool grows, base::Reservation& entry_memory);
  // Asks again if the entry is about to outgrow its space. For a step that may add data, it also
  // asks once the keys and the entry together have grown by more than Admit has asked for.
  bool AllowsStep(const base::PackedStrings& args, bool may_grow);
  // Call it before each write or message, with the size of its arguments. It asks the budget once
  // for each base::kUnreservedBytes of change.
  bool Allows(size_t bytes);

 private:
  bool Ask(size_t bytes, size_t logged_bytes, bool grows) const;

  const PartitionState& state_;
  const OpenEntry& entry_;
  const Eviction& eviction_;
  AttemptBudget& memory_;
  const size_t first_key_bytes_;
  size_t key_bytes_;  // At the last call, like the next.
  size_t entry_bytes_;
  bool relies_on_reservation_ = false;
  size_t unasked_bytes_ = 0;
  size_t unasked_bytes_max_ = base::kUnreservedBytes;
};

}  // namespace server
