// Asks the memory budget for buffers that grow within one handler. It asks after each eighth of
// growth, for the whole new size, because a buffer that grows is copied.
#pragma once

#include <cstddef>

#include "base/memory_budget.h"

namespace server::json {

class Allowance {
 public:
  // It asks only beyond `granted_bytes`.
  explicit Allowance(base::BudgetRef memory, size_t granted_bytes = 0)
      : memory_(memory), granted_bytes_(granted_bytes + base::kUnreservedBytes) {}

  // A refusal is final.
  bool Covers(size_t total_bytes) {
    if (total_bytes > granted_bytes_ && !refused_) {
      granted_bytes_ = total_bytes + total_bytes / 8;
      refused_ =
          !base::MayAllocate(memory_, base::MemoryUse::kWork, granted_bytes_ + total_bytes / 8);
    }
    return !refused_;
  }
  bool refused() const { return refused_; }

 private:
  base::BudgetRef memory_;
  size_t granted_bytes_;
  bool refused_ = false;
};

}  // namespace server::json
