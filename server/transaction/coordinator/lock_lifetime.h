// Chooses the time to live of a transaction's locks, after which the participants take its
// coordinator for dead. That time is short, and grows only as far as the transaction needs it.
#pragma once

#include <algorithm>
#include <cstdint>

namespace server {

class LockLifetime {
 public:
  // `usual_ms` is how long this coordinator's transactions have taken lately.
  LockLifetime(size_t call_bytes, double usual_ms) {
    constexpr uint64_t kMsMin = 500;
    constexpr size_t kLoggedBytesPerMs = 20'000;
    ttl_ms_ = std::max(static_cast<uint64_t>(4 * usual_ms), kMsMin);
    ttl_ms_ = std::min(ttl_ms_ + call_bytes / kLoggedBytesPerMs, kMsMax);
  }

  void BeginAttempt(uint64_t now_ms) {
    began_ms_ = now_ms;
    effort_ms_ = 0;
  }
  uint64_t AttemptMs(uint64_t now_ms) const { return now_ms - began_ms_; }

  void AddScriptTime(uint64_t ms) { effort_ms_ += ms; }
  void AddMovedBytes(size_t bytes) { effort_ms_ += bytes / 1000; }
  // See Plan::Next::relays.
  void OnRelayed() { effort_ms_ = std::min<uint64_t>(effort_ms_, 1000); }
  // An attempt that was slow without effort has waited, mostly for an election. Long-lived locks
  // would not help the next one, and would hold up others if this node died.
  void OnRetry(uint64_t now_ms) {
    ttl_ms_ = std::max(ttl_ms_, std::min(2 * AttemptMs(now_ms), kMsMax + 2 * effort_ms_));
  }

  // In an unbounded plan, the next run may take a few times as long as all earlier ones, and must
  // handle the bytes that have arrived. Time without effort was spent waiting, and does not count.
  uint64_t TtlMs(bool is_unbounded, uint64_t now_ms) const {
    if (!is_unbounded) return ttl_ms_;
    return ttl_ms_ + effort_ms_ / 8 + 8 * std::min(AttemptMs(now_ms), effort_ms_);
  }

 private:
  // For a transaction of little effort. Commands that wait for its keys outlast this.
  static constexpr uint64_t kMsMax = 4000;

  uint64_t ttl_ms_ = 0;
  uint64_t began_ms_ = 0;
  uint64_t effort_ms_ = 0;  // The time of the attempt's scripts, and an estimate for its bytes.
};

}  // namespace server
