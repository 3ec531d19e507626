// Remembers the marks of recently evicted keys, in four bytes each. A key that returns keeps its
// history, and shows how long it would have had to stay. About one new key in a thousand is taken
// for an evicted one.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>

#include "storage/keyspace/use_mark.h"

namespace storage {

class EvictedKeys {
 public:
  static constexpr size_t kWays = 4;

  // Forgets all keys. Without memory for the table, it has no slots.
  void Reset(size_t slots);
  size_t slots() const { return buckets_count_ * kWays; }
  size_t memory_bytes() const { return buckets_count_ * sizeof(Bucket); }

  // Takes the place of the oldest of kWays keys. There must be slots.
  void Add(uint64_t hash, UseMark mark, uint32_t now);
  std::optional<UseMark> Take(uint64_t hash);
  // Visits the keys in the kWays slots of `hash`, which are a random sample. There must be slots.
  template <typename Visit>
  void ForEachNear(uint64_t hash, const Visit& visit) const {
    for (const uint32_t slot : BucketOf(hash)) {
      if (slot != 0) visit(MarkIn(slot));
    }
  }

 private:
  // A slot is: fingerprint (12 bits, never 0) | mark without the lowest 4 bits of its time.
  using Bucket = std::array<uint32_t, kWays>;
  static constexpr int kDroppedBits = 4;
  static constexpr int kMarkBits = 24 - kDroppedBits;
  struct Free {
    void operator()(Bucket* buckets) const { std::free(buckets); }
  };

  static uint32_t FingerprintOf(uint64_t hash);
  static UseMark MarkIn(uint32_t slot) { return {(slot << kDroppedBits) & 0xffffff}; }
  Bucket& BucketOf(uint64_t hash) const {
    return buckets_.get()[(hash & 0xffff'ffff) * buckets_count_ >> 32];
  }

  std::unique_ptr<Bucket, Free> buckets_;
  size_t buckets_count_ = 0;
};

}  // namespace storage
