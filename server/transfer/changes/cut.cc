#include "server/transfer/changes/cut.h"

#include <algorithm>
#include <ranges>

namespace server {

void Cut::Continue(base::Stamp from, std::span<const OpenTransaction> open) {
  from_ = from;
  for (const OpenTransaction& each : open) open_[each.id] = each;
}

bool Cut::Takes(const LoggedChange& change) {
  if (base_.Holds(change.stamp, change.partition, change.index)) return false;
  using Kind = LoggedChange::Kind;
  const bool is_later = change.stamp > until_;
  if (change.kind == Kind::kPrepared && !is_later) {
    OpenTransaction& transaction = open_[change.transaction];
    transaction.id = change.transaction;
    if (!std::ranges::contains(transaction.prepared, change.partition))
      transaction.prepared.push_back(change.partition);
    transaction.writers = std::max(transaction.writers, change.writers);
    if (transaction.prepared.size() == transaction.writers) transaction.decided_at = change.stamp;
  }
  const auto open = open_.find(change.transaction);
  if (open == open_.end()) return change.kind == Kind::kEffects && !is_later;
  OpenTransaction& transaction = open->second;
  if (change.kind == Kind::kCommitted && !is_later && transaction.decided_at == 0)
    transaction.decided_at = change.stamp;
  if (change.kind != Kind::kEnded)
    return change.kind == Kind::kEffects && transaction.decided_at > from_;
  std::erase(transaction.prepared, change.partition);
  if (transaction.prepared.empty()) open_.erase(open);
  return false;
}

base::Stamp Cut::CompleteUntil(base::Stamp read_until) const {
  base::Stamp complete = std::min(read_until, until_);
  for (const auto& [id, transaction] : open_) {
    if (transaction.decided_at > from_) complete = std::min(complete, transaction.decided_at - 1);
  }
  return complete;
}

std::vector<OpenTransaction> Cut::open() const {
  return {std::from_range, open_ | std::views::values};
}

}  // namespace server
