// Orders the events of a cluster: a stamp is higher than those of all its causes, and close to the
// wall clock (Kulkarni and others, "Logical Physical Clocks"). A node has one. It is thread-safe.
//
// The clock stands at 0 until a log has a reader, so a cluster without readers sends no stamps.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace base {

using Stamp = uint64_t;  // Unix time in microseconds, whose last digits serve as a counter.

constexpr Stamp StampOfMs(int64_t unix_ms) {
  return static_cast<Stamp>(std::max<int64_t>(unix_ms, 0)) * 1000;
}

class HybridClock {
 public:
  Stamp last() const { return last_.load(); }

  // Returns a stamp above all that this clock has given or observed.
  Stamp Next(int64_t wall_ms) {
    Stamp before = last();
    Stamp next = 0;
    do {
      next = std::max(before + 1, StampOfMs(wall_ms));
    } while (!last_.compare_exchange_weak(before, next));
    return next;
  }
  // Like Next, but it does not start the clock.
  Stamp Now(int64_t wall_ms) { return last() == 0 ? StampOfMs(wall_ms) : Next(wall_ms); }

  void Observe(Stamp stamp) {
    Stamp before = last();
    while (before < stamp && !last_.compare_exchange_weak(before, stamp)) continue;
  }

 private:
  std::atomic<Stamp> last_ = 0;
};

}  // namespace base
