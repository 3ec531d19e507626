// Decides when a shard ticks. Waking a thread costs more than an idle tick does, so a shard with
// nothing to do rests between longer ticks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace server {

class TickSchedule {
 public:
  static constexpr uint64_t kTickMs = 10;

  // Something has happened, or something waits for a timeout. Returns true if that ends a rest, and
  // the next tick is then due in kTickMs.
  bool OnActivity(uint64_t now_ms) {
    active_ms_ = now_ms;
    if (resting_) due_ms_ = now_ms + kTickMs;
    return std::exchange(resting_, false);
  }

  void BeginTick(uint64_t now_ms) { previous_ms_ = std::exchange(now_ms_, now_ms); }
  // True in the first tick of each interval.
  bool Every(uint64_t interval_ms) const {
    return now_ms_ / interval_ms != previous_ms_ / interval_ms;
  }
  // How much later than planned this tick has begun.
  uint64_t delay_ms() const { return now_ms_ - std::min(now_ms_, due_ms_); }
  // Returns the time until the next tick. A rest ends just after the next multiple of `rest_ms`.
  uint64_t EndTick(uint64_t rest_ms) {
    resting_ = rest_ms > kTickMs && now_ms_ >= active_ms_ + kRestAfterMs;
    const uint64_t wait_ms = resting_ ? rest_ms - now_ms_ % rest_ms + 1 : kTickMs;
    due_ms_ = now_ms_ + wait_ms;
    return wait_ms;
  }

  bool resting() const { return resting_; }
  uint64_t idle_ms() const { return now_ms_ - std::min(now_ms_, active_ms_); }

 private:
  // Long enough for the tasks that run every 100 ms to see the last change.
  static constexpr uint64_t kRestAfterMs = 120;

  uint64_t now_ms_ = 0;
  uint64_t previous_ms_ = 0;
  uint64_t due_ms_ = 0;
  uint64_t active_ms_ = 0;
  bool resting_ = true;
};

}  // namespace server
