// Decides when a shard ticks. Waking a thread costs more than an idle tick does, so a shard with
// nothing to do rests between longer ticks.
//
// Ticks therefore come at varying intervals. Code that runs in a tick must measure time, and must
// not count ticks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace server {

class TickSchedule {
 public:
  static constexpr uint64_t kTickMs = 10;

  // Something has happened, or something waits for a timeout. Returns true if that ends a rest, and
  // the next tick must be planned again.
  bool OnActivity(uint64_t now_ms) {
    active_ms_ = now_ms;
    return std::exchange(resting_, false);
  }

  void BeginTick(uint64_t now_ms) {
    previous_ms_ = std::exchange(now_ms_, now_ms);
    planned_ = false;
  }
  // True in the first tick of each interval.
  bool Every(uint64_t interval_ms) const {
    return now_ms_ / interval_ms != previous_ms_ / interval_ms;
  }
  // How much later than planned this tick has begun.
  uint64_t delay_ms() const { return now_ms_ - std::min(now_ms_, due_ms_); }
  // Returns the time until the next tick. Ticks follow multiples of their interval, so that
  // heartbeats keep their rhythm when a rest begins or ends.
  uint64_t PlanNext(uint64_t now_ms, uint64_t rest_ms) {
    resting_ = rest_ms > kTickMs && now_ms >= active_ms_ + kRestAfterMs;
    const uint64_t interval_ms = resting_ ? rest_ms : kTickMs;
    const uint64_t next_ms = now_ms - now_ms % interval_ms + interval_ms + 1;  // Timers round down.
    due_ms_ = planned_ ? std::min(due_ms_, next_ms) : next_ms;  // Activity never postpones a tick.
    planned_ = true;
    return due_ms_ - std::min(due_ms_, now_ms);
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
  bool planned_ = false;
  bool resting_ = true;
};

}  // namespace server
