// The clocks of one simulated machine: the monotonic one drifts, the wall clock also jumps.
#pragma once

#include <cstdint>

#include "tests/simulation/machine/event_queue.h"

namespace sim {

class SimClock {
 public:
  SimClock(const EventQueue& queue, Time uptime) : queue_(queue), base_(uptime) {}

  // Sets the clock's rate relative to true time from now on.
  void set_drift_ppm(int64_t ppm) {
    base_ = monotonic();
    since_ = queue_.now();
    drift_ppm_ = ppm;
  }
  int64_t drift_ppm() const { return drift_ppm_; }
  void set_wall_offset_ms(int64_t offset_ms) { wall_offset_ms_ = offset_ms; }

  Time monotonic() const {
    const Time passed = queue_.now() - since_;
    return base_ + passed + passed * drift_ppm_ / 1'000'000;
  }
  uint64_t monotonic_ms() const { return static_cast<uint64_t>(monotonic() / kMillisecond); }
  Time wall() const {
    return 1'700'000'000 * kSecond + queue_.now() + wall_offset_ms_ * kMillisecond;
  }
  // The true time at which the monotonic clock will have reached `own`.
  Time TrueTimeAt(Time own) const {
    return queue_.now() + (own - monotonic()) * 1'000'000 / (1'000'000 + drift_ppm_) + 2;
  }

 private:
  const EventQueue& queue_;
  Time base_;
  Time since_ = 0;
  int64_t drift_ppm_ = 0;
  int64_t wall_offset_ms_ = 0;
};

}  // namespace sim
