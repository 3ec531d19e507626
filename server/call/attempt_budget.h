// The budget as one run of a command, transaction or script sees it. It remembers refusals, so that
// no handler or script can hide one from the code that undoes the run and repeats it with more room
// (docs/internals/command-memory.md). It belongs to one thread.
#pragma once

#include "base/memory_budget.h"

namespace server {

class AttemptBudget final : private base::MemoryBudget {
 public:
  static constexpr size_t kHopeless = SIZE_MAX / 4;

  explicit AttemptBudget(base::BudgetRef process) : process_(process) {}
  base::BudgetRef get() { return process_.may_refuse() ? base::BudgetRef(*this) : process_; }

  bool lacks() const { return needed_bytes_ != 0; }
  void NoteLack(size_t bytes) { needed_bytes_ = std::max(needed_bytes_, bytes); }
  void Forget() { needed_bytes_ = 0; }  // The run has coped with less.

  // Ends a run that lacks memory, once it is undone. See base::MemoryBudget::PlanRetry.
  size_t End(size_t kept_bytes) {
    const size_t needed = std::exchange(needed_bytes_, 0);
    return needed >= kHopeless ? 0 : process_.PlanRetry(needed, kept_bytes);
  }

 private:
  base::Grant Take(const Request& request) override {
    const base::Grant grant = process_.Take(request);
    if (grant != base::Grant::kYes)
      NoteLack(request.held_bytes + std::min(request.bytes, kHopeless));
    return grant;
  }
  void Settle(size_t bytes) override { process_.Settle(bytes); }
  void Return(base::MemoryUse use, size_t bytes) override { process_.Return(use, bytes); }
  size_t SpareForReplicas() override { return process_.SpareForReplicas(); }
  size_t limit_bytes() const override { return process_.limit_bytes(); }
  bool counts_addresses() const override { return process_.counts_addresses(); }
  base::BudgetRef lasting() override { return process_; }
  // The run still holds its memory, so only End can plan.
  size_t PlanRetry(size_t needed_bytes, size_t /*kept_bytes*/) override {
    NoteLack(needed_bytes);
    return 0;
  }

  const base::BudgetRef process_;
  size_t needed_bytes_ = 0;
};

}  // namespace server
