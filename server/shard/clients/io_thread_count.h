// Decides how many I/O threads an event loop uses. It reads no clock.
//
// A lent command passes two more threads' wake-ups, so lending pays only while the loop is nearly
// the limit, and while enough clients send side by side.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace server {

class IoThreadCount {
 public:
  static constexpr uint64_t kPeriodMs = 50;

  struct Period {
    uint64_t ms = 0;
    uint64_t loop_busy_ms = 0;
    uint64_t threads_busy_ms = 0;  // Of all together.
    size_t clients = 0;            // Those that have sent or received.
  };

  size_t Update(const Period& period, size_t most) {
    constexpr uint64_t kLowMsMax = 3000;
    low_ms_ = count_ != 0 && !Needs(count_, period, /*busy_percent=*/50) ? low_ms_ + period.ms : 0;
    if (Needs(count_ + 1, period, /*busy_percent=*/70)) {
      ++count_;
    } else if (low_ms_ >= kLowMsMax) {
      --count_;
      low_ms_ = 0;
    }
    return count_ = std::min(count_, most);
  }

 private:
  // Whether one thread fewer than `count` would be that busy. Without any, the loop does all. That
  // is less than the sum, because at a light load both mostly spend their time on waking.
  static bool Needs(size_t count, const Period& period, uint64_t busy_percent) {
    constexpr size_t kClientsPerThread = 8;
    const uint64_t busy_ms = std::max(period.threads_busy_ms, count == 1 ? period.loop_busy_ms : 0);
    return period.clients >= kClientsPerThread * count &&
           100 * busy_ms >= busy_percent * period.ms * std::max<size_t>(count - 1, 1);
  }

  size_t count_ = 0;
  uint64_t low_ms_ = 0;  // For how long the last thread has not been needed.
};

}  // namespace server
