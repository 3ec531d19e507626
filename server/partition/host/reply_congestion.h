// Small calls may have large replies, which would overflow a peer's link or this node's memory.
#pragma once

#include <cstddef>

#include "base/memory_budget.h"
#include "server/partition/execution/outcome.h"

namespace server {

// Whether a peer's commands must wait until these bytes have left.
inline bool AreRepliesCongested(size_t waiting_bytes, base::BudgetRef memory) {
  constexpr size_t kUnaskedBytes = 1 << 20;
  if (waiting_bytes <= kUnaskedBytes) return false;
  return waiting_bytes > kReplyBytesWaitingMax ||
         !base::MayAllocate(memory, base::MemoryUse::kWork, waiting_bytes);
}

}  // namespace server
