#include "storage/keyspace/evicted_keys.h"

#include <algorithm>
#include <utility>

namespace storage {

void EvictedKeys::Reset(size_t slots) {
  const size_t count = std::min<size_t>(slots / kWays, UINT32_MAX);
  buckets_.reset();
  // calloc gets zeroed pages from the kernel, so a large table does not stall the thread.
  if (count != 0) buckets_.reset(static_cast<Bucket*>(std::calloc(count, sizeof(Bucket))));
  buckets_count_ = buckets_ ? count : 0;
}

void EvictedKeys::Add(uint64_t hash, UseMark mark, uint32_t now) {
  const auto age = [now](uint32_t slot) {
    return slot == 0 ? UINT32_MAX : MarkIn(slot).AgeAt(now);
  };
  *std::ranges::max_element(BucketOf(hash), {}, age) =
      FingerprintOf(hash) << kMarkBits | mark.bits >> kDroppedBits;
}

std::optional<UseMark> EvictedKeys::Take(uint64_t hash) {
  if (buckets_count_ == 0) return std::nullopt;
  const uint32_t fingerprint = FingerprintOf(hash);
  for (uint32_t& slot : BucketOf(hash)) {
    if (slot >> kMarkBits == fingerprint) return MarkIn(std::exchange(slot, 0));
  }
  return std::nullopt;
}

// Keys are evicted roughly in hash order, so neither this nor the bucket uses the highest bits.
uint32_t EvictedKeys::FingerprintOf(uint64_t hash) {
  return std::max<uint32_t>(static_cast<uint32_t>(hash >> 32) & 0xfff, 1);
}

}  // namespace storage
