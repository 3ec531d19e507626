#include "server/api/cursors.h"

#include <algorithm>
#include <utility>

namespace server {

bool Cursors::Put(uint64_t id, Cursor cursor) {
  const std::lock_guard lock(mutex_);
  if (all_.size() == kCountMax || bytes_ + cursor.bytes > kBytesMax || all_.contains(id))
    return false;
  bytes_ += cursor.bytes;
  all_.emplace(id, std::move(cursor));
  return true;
}

std::optional<Cursors::Cursor> Cursors::Take(uint64_t id, std::string_view source,
                                             std::string_view user) {
  const std::lock_guard lock(mutex_);
  const auto found = all_.find(id);
  if (found == all_.end() || found->second.source != source || found->second.user != user)
    return std::nullopt;
  bytes_ -= found->second.bytes;
  return std::move(all_.extract(found).mapped());
}

size_t Cursors::CountOf(std::string_view source) const {
  const std::lock_guard lock(mutex_);
  return static_cast<size_t>(std::ranges::count_if(
      all_, [source](const auto& each) { return each.second.source == source; }));
}

void Cursors::DropIdle(uint64_t monotonic_ms) {
  const std::lock_guard lock(mutex_);
  std::erase_if(all_, [&](const auto& each) {
    const bool is_idle = each.second.end_ms <= monotonic_ms;
    if (is_idle) bytes_ -= each.second.bytes;
    return is_idle;
  });
}

}  // namespace server
