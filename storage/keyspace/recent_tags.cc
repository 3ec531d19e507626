#include "storage/keyspace/recent_tags.h"

#include <algorithm>

namespace storage {

void RecentTags::Add(uint64_t tag_hash, uint64_t serial) {
  last_ = serial;
  if (serials_.insert_or_assign(tag_hash, serial).second) order_.push_back({tag_hash, serial});
  while (order_.size() > tags_max_) TakeOldest();
}

void RecentTags::ForgetBefore(uint64_t serial) {
  while (!order_.empty() && order_.front().serial < serial) TakeOldest();
}

uint64_t RecentTags::LastOf(uint64_t tag_hash) const {
  const auto found = serials_.find(tag_hash);
  return found != serials_.end() ? found->second : forgotten_;
}

size_t RecentTags::memory_bytes() const {
  constexpr size_t kTagBytes = 56;
  return order_.size() * kTagBytes;
}

void RecentTags::TakeOldest() {
  const Event oldest = order_.front();
  order_.pop_front();
  const auto entry = serials_.find(oldest.tag_hash);
  if (entry->second != oldest.serial) return order_.push_back({oldest.tag_hash, entry->second});
  forgotten_ = std::max(forgotten_, oldest.serial);
  serials_.erase(entry);
}

}  // namespace storage
