#include "storage/tier/failure_times.h"

#include <utility>

namespace storage {

std::optional<uint64_t> FailureTimes::OnFailure(const Location& record, uint64_t now_ms) {
  if (now_ms > last_ms_ + kRememberedMs) since_ms_.clear();
  last_ms_ = now_ms;
  if (since_ms_.size() == kRecordsMax && !since_ms_.contains(record.id())) return std::nullopt;
  return since_ms_.try_emplace(record.id(), now_ms).first->second;
}

void FailureTimes::OnMoved(const Location& from, const Location& to) {
  auto entry = since_ms_.extract(from.id());
  if (!entry) return;
  entry.key() = to.id();
  since_ms_.insert(std::move(entry));
}

}  // namespace storage
