// The budgets that the values of a file are decoded with. Each asks another budget in turn.
#pragma once

#include <chrono>
#include <thread>

#include "base/memory_budget.h"

namespace server {

class ForwardingBudget : public base::MemoryBudget {
 public:
  explicit ForwardingBudget(base::BudgetRef source) : source_(source) {}

  void Settle(size_t bytes) override { source_.Settle(bytes); }
  void Return(base::MemoryUse use, size_t bytes) override { source_.Return(use, bytes); }
  size_t SpareForReplicas() override { return source_.SpareForReplicas(); }
  State state() const override { return source_.state(); }

 protected:
  base::Grant Ask(const Request& request) { return source_.Take(request); }

 private:
  const base::BudgetRef source_;
};

// Grants a total of `bytes`.
class AllowanceBudget final : public ForwardingBudget {
 public:
  AllowanceBudget(base::BudgetRef source, size_t bytes)
      : ForwardingBudget(source), left_bytes_(bytes) {}

  base::Grant Take(const Request& request) override {
    if (request.bytes > left_bytes_) return base::Grant::kNever;
    left_bytes_ -= request.bytes;
    return Ask(request);
  }

 private:
  size_t left_bytes_;
};

// Blocks its thread for a moment before it refuses, because a refusal ends the load. Freed pages
// count until they are purged, and a purge skips those that jemalloc's own thread is purging.
class PatientBudget final : public ForwardingBudget {
 public:
  using ForwardingBudget::ForwardingBudget;

  base::Grant Take(const Request& request) override {
    constexpr std::chrono::milliseconds kPause(20);
    base::Grant grant = Ask(request);
    for (auto tries = std::chrono::seconds(1) / kPause; tries > 0 && grant != base::Grant::kYes;
         --tries) {
      std::this_thread::sleep_for(kPause);
      grant = Ask(request);
    }
    return grant;
  }
};

}  // namespace server
