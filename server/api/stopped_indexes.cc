#include "server/api/stopped_indexes.h"

#include <algorithm>

namespace server {

bool StoppedIndexes::Has(const Id& id) const {
  const std::lock_guard lock(mutex_);
  const auto found = all_.find(id);
  return found != all_.end() && found->second.is_stopped;
}

bool StoppedIndexes::Stop(const Id& id, uint64_t now_ms) {
  constexpr uint64_t kDelayMsMax = 600'000;
  constexpr uint64_t kKeptMs = 3'600'000;
  const std::lock_guard lock(mutex_);
  std::erase_if(all_, [&](const auto& each) { return each.second.told_ms + kKeptMs < now_ms; });
  Entry& entry = all_[id];
  if (std::exchange(entry.is_stopped, true)) return false;
  entry.delay_ms = std::min(2 * entry.delay_ms, kDelayMsMax);
  entry.stopped_ms = entry.told_ms = now_ms;
  ++version_;
  return true;
}

bool StoppedIndexes::Resume(const Id& id) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(all_[id].is_stopped, false)) return false;
  ++version_;
  return true;
}

std::optional<uint64_t> StoppedIndexes::Need(const Id& id, uint32_t partition, uint64_t bytes,
                                             uint64_t now_ms) {
  constexpr uint64_t kShareMs = 10'000;  // A replica that is silent for longer has left the node.
  const std::lock_guard lock(mutex_);
  Entry& entry = all_[id];
  entry.told_ms = now_ms;
  entry.shares[partition] = {bytes, now_ms};
  if (now_ms < entry.stopped_ms + entry.delay_ms) return std::nullopt;
  uint64_t sum = 0;
  for (const auto& [other, share] : entry.shares)
    sum += now_ms < share.told_ms + kShareMs ? share.bytes : 0;
  return sum;
}

}  // namespace server
