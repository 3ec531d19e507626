// Tells how much CPU is left for work that is optional. It reads no clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace server {

// Of the process. A container that exceeds its quota is stopped as a whole, so a low priority alone
// would not protect the clients.
class SpareCpu {
 public:
  struct Sample {
    uint64_t now_ms = 0;
    uint64_t used_us = 0;  // By all threads, since the process began.
  };

  // The process may use `cores`, and a quarter of that stays free for bursts.
  void Update(const Sample& sample, double cores) {
    constexpr double kPeriodUs = 100'000;  // That of the kernel's quota.
    const Sample before = std::exchange(last_, sample);
    const auto elapsed_us = static_cast<double>(sample.now_ms - before.now_ms) * 1000;
    const auto used_us = static_cast<double>(sample.used_us - before.used_us);
    credit_us_ = std::min(credit_us_ + cores * elapsed_us * 3 / 4 - used_us, cores * kPeriodUs / 8);
    is_exhausted_ = credit_us_ <= -cores * kPeriodUs / 4;
    credit_us_ = std::max(credit_us_, -cores * kPeriodUs / 4);
  }

  bool has_some() const { return credit_us_ >= 0; }
  bool is_exhausted() const { return is_exhausted_; }  // It has had none for a while.

 private:
  Sample last_;
  double credit_us_ = 0;
  bool is_exhausted_ = false;
};

// Of an event loop: the share in percent that leaves it idle for a tenth of the time.
class SpareLoopTime {
 public:
  struct Sample {
    uint64_t now_ms = 0;
    uint64_t busy_ms = 0;  // With the optional work.
  };

  void Update(const Sample& sample) {
    constexpr uint64_t kWindowMs = 50;
    constexpr uint64_t kPercentMax = 80;
    if (sample.now_ms - last_.now_ms < kWindowMs) return;
    const Sample before = std::exchange(last_, sample);
    const uint64_t busy = 100 * (sample.busy_ms - before.busy_ms) / (sample.now_ms - before.now_ms);
    percent_ = busy > 90 ? percent_ / 4 : std::min(percent_ + (90 - busy) / 2, kPercentMax);
  }

  uint64_t percent() const { return percent_; }

 private:
  Sample last_;
  uint64_t percent_ = 0;
};

}  // namespace server
