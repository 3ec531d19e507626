#include "server/partition/replica/node_limits.h"

#include <algorithm>

namespace server {

LogBudget::Account::Account(LogBudget* budget) : budget_(budget) {
  if (budget_ != nullptr) ++budget_->replicas_;
}

LogBudget::Account::~Account() {
  Set(use_, 0);
  if (budget_ != nullptr) --budget_->replicas_;
}

size_t LogBudget::Account::Allowance(Use use) const {
  if (budget_ == nullptr) return SIZE_MAX;
  if (use == Use::kReserve && budget_->is_awaited_) return 0;
  size_t others = 0;
  for (size_t i = 0; i <= static_cast<size_t>(use); ++i) others += budget_->borrowed_[i];
  if (use_ <= use) others -= borrowed_;
  const size_t common = budget_->common();
  return share() + common - std::min(common, others);
}

void LogBudget::Account::Set(Use use, size_t bytes) {
  if (bytes == 0 && borrowed_ == 0) return;
  const size_t borrowed = bytes - std::min(bytes, share());
  if (borrowed_ != 0) budget_->borrowed_[static_cast<size_t>(use_)] -= borrowed_;
  if (borrowed != 0) budget_->borrowed_[static_cast<size_t>(use)] += borrowed;
  use_ = use;
  borrowed_ = borrowed;
}

}  // namespace server
