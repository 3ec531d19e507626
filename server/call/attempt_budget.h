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

  bool lacks() const { return lack_.needed_bytes != 0; }
  void NoteLack(size_t bytes) { lack_.needed_bytes = std::max(lack_.needed_bytes, bytes); }
  void Forget() { lack_ = {}; }  // The run has coped with less.

  // Ends a run that lacks memory, once it is undone. See base::MemoryBudget::PlanRetry.
  size_t End(size_t kept_bytes) {
    base::MemoryLack lack = std::exchange(lack_, {});
    lack.kept_bytes = kept_bytes;
    return lack.needed_bytes >= kHopeless ? 0 : process_.PlanRetry(lack);
  }

 private:
  base::Grant Take(const Request& request) override {
    const base::Grant grant = process_.Take(request);
    if (grant == base::Grant::kYes) {
      held_bytes_ += request.bytes;
      if (request.use == base::MemoryUse::kData) stored_bytes_ += request.bytes;
      return grant;
    }
    const size_t bytes = request.held_bytes + std::min(request.bytes, kHopeless);
    const bool stores = request.use == base::MemoryUse::kData;
    NoteLack(stores ? bytes : bytes + stored_bytes_);
    lack_.stored_bytes = std::max(lack_.stored_bytes, stores ? bytes : stored_bytes_);
    const size_t reserved_bytes = process_.state().reserved_bytes;
    lack_.rival_bytes = reserved_bytes - std::min(reserved_bytes, held_bytes_);
    return grant;
  }
  void Settle(size_t bytes) override { process_.Settle(bytes); }
  void Return(base::MemoryUse use, size_t bytes) override {
    held_bytes_ -= bytes;
    if (use == base::MemoryUse::kData) stored_bytes_ -= bytes;
    process_.Return(use, bytes);
  }
  size_t SpareForReplicas() override { return process_.SpareForReplicas(); }
  State state() const override { return process_.state(); }
  bool counts_addresses() const override { return process_.counts_addresses(); }
  base::BudgetRef lasting() override { return process_; }
  // The run still holds its memory, so only End can plan.
  size_t PlanRetry(const base::MemoryLack& lack) override {
    NoteLack(lack.needed_bytes);
    return 0;
  }

  const base::BudgetRef process_;
  base::MemoryLack lack_;
  size_t held_bytes_ = 0;
  size_t stored_bytes_ = 0;  // The part of that for MemoryUse::kData.
};

}  // namespace server
