// A clock that nearly stops while its thread is paused. Timeouts for peers use it, because a peer's
// bytes may be waiting unread after such a pause.
#pragma once

#include <algorithm>
#include <cstdint>

namespace server {

// The longest regular interval between two ticks.
inline constexpr uint64_t kPeerTickIntervalMaxMs = 100;

class RunningClock {
 public:
  void Tick(uint64_t monotonic_ms) {
    now_ms_ += std::min(monotonic_ms - ticked_ms_, kStepMaxMs);
    ticked_ms_ = monotonic_ms;
  }
  uint64_t now_ms() const { return now_ms_; }

 private:
  static constexpr uint64_t kStepMaxMs = kPeerTickIntervalMaxMs + 20;  // Allows for late timers.

  uint64_t now_ms_ = 0;
  uint64_t ticked_ms_ = 0;
};

}  // namespace server
