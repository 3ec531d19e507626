// Finds slow commands for SLOWLOG and LATENCY at little cost.
//
// A single command is timed with the clock. In a pipeline, the CPU counter is read after each
// command that may take long. Short commands are timed only if the thresholds are very low.
#pragma once

#include <cstdint>

#include "server/call/command.h"

namespace server {

struct Settings;

class CommandTimer {
 public:
  // A few milliseconds at most. After a longer command, the time of the shard is out of date.
  static constexpr uint64_t kLongTicks = 1'000'000;

  CommandTimer();

  void SetSettings(const Settings& settings);
  // False if a pipelined command of `size` bytes is too short to be worth timing.
  bool Times(const Command* command, size_t size) const {
    constexpr size_t kShortSetBytes = 64 << 10;  // Redis does not flag SET as fast.
    if (each_ || command == nullptr) return true;
    return (command->flags & kFast) == 0 && !(command->Has(kFastIfShort) && size <= kShortSetBytes);
  }
  bool IsSlow(uint64_t ns) const { return ns >= least_ns_; }

  // Converts a duration. It reads the clock to calibrate the counter.
  uint64_t NsOf(uint64_t ticks) const;
  // Calibrates only occasionally.
  uint64_t RoughNsOf(uint64_t ticks);
  // Returns 0 at no cost if the duration is certainly not slow.
  uint64_t SlowNsOf(uint64_t ticks) const { return ticks < least_ticks_ ? 0 : NsOf(ticks); }

 private:
  double NsPerTick() const;

  uint64_t least_ns_ = UINT64_MAX;
  uint64_t least_ticks_ = UINT64_MAX;
  bool each_ = false;
  uint32_t rough_uses_ = 0;
  double ns_per_tick_ = 0;
  // The start of the calibration.
  const uint64_t began_ticks_;
  const uint64_t began_ns_;
};

}  // namespace server
