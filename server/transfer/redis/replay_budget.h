// The budget for one command of a Redis master or of an append-only file. Such a command gets the
// last free bytes. After a refusal its handler may do a part of the work without an error, so the
// caller must check refused(), and end the replay.
#pragma once

#include "base/memory_budget.h"

namespace server {

class ReplayBudget final : private base::MemoryBudget {
 public:
  explicit ReplayBudget(base::BudgetRef process) : process_(process) {}

  base::BudgetRef get() { return process_.may_refuse() ? base::BudgetRef(*this) : process_; }
  bool refused() const { return refused_; }

 private:
  base::Grant Take(const Request& request) override {
    const base::Grant grant = process_.Take(
        {base::MemoryUse::kUpkeep, request.bytes, request.held_bytes, /*waits=*/false});
    refused_ = refused_ || grant != base::Grant::kYes;
    return grant;
  }
  size_t SpareForReplicas() override { return process_.SpareForReplicas(); }
  void Settle(size_t bytes) override { process_.Settle(bytes); }
  void Return(base::MemoryUse /*use*/, size_t bytes) override {
    process_.Return(base::MemoryUse::kUpkeep, bytes);
  }

  const base::BudgetRef process_;
  bool refused_ = false;
};

}  // namespace server
