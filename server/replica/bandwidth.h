// A byte rate limit shared by all threads. It is a token bucket with a capacity of 100 ms, stored
// as one number (the virtual scheduling algorithm, ITU-T I.371).
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace server {

class Bandwidth {
 public:
  // 0: no limit.
  void set_bytes_per_second(uint64_t rate) { rate_.store(rate, std::memory_order_relaxed); }

  // Consumes `bytes` if the limit allows it. A request larger than the bucket passes when the
  // bucket is full, and delays later ones. `now_ms` is monotonic. Thread-safe.
  bool Take(uint64_t bytes, uint64_t now_ms) {
    const uint64_t rate = rate_.load(std::memory_order_relaxed);
    if (rate == 0) return true;
    const uint64_t now_us = now_ms * 1000;
    const auto cost_us =
        static_cast<uint64_t>(static_cast<double>(bytes) * 1e6 / static_cast<double>(rate));
    uint64_t spent_until_us = spent_until_us_.load(std::memory_order_relaxed);
    do {
      if (spent_until_us > now_us + kBucketUs - std::min(cost_us, kBucketUs)) return false;
    } while (!spent_until_us_.compare_exchange_weak(
        spent_until_us, std::max(spent_until_us, now_us) + cost_us, std::memory_order_relaxed));
    return true;
  }

 private:
  static constexpr uint64_t kBucketUs = 100'000;

  std::atomic<uint64_t> rate_ = 0;
  std::atomic<uint64_t> spent_until_us_ = 0;  // The time at which the bucket is full again.
};

}  // namespace server
