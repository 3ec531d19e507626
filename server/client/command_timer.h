// Tells which commands took long, at little cost: for SLOWLOG and LATENCY.
//
// A command that comes alone is timed as it is for CommandTimes. In a pipeline the processor's own
// counter is read after each that may take long; those that never do (kFast) only if somebody wants
// to know of times that short. Looking at the clock instead would cost some 3% of a SET.
#pragma once

#include <cstdint>

#include "server/call/command.h"
#include "server/config/settings.h"

namespace server {

class CommandTimer {
 public:
  CommandTimer();

  void SetSettings(const Settings& settings);
  bool on() const { return least_ns_ != UINT64_MAX; }
  // Whether the time of this command of a pipeline is to be looked at, and not only with the next.
  bool Times(const Command* command) const {
    return each_ || command == nullptr || (command->flags & kFast) == 0;
  }
  bool IsSlow(uint64_t ns) const { return ns >= least_ns_; }

  uint64_t NsOf(uint64_t ticks) const;  // Ticks that have passed.
  // The same by a ratio that is measured now and then: without a look at the clock.
  uint64_t RoughNsOf(uint64_t ticks);
  // The same, but 0 if that is certainly not slow; nearly always, and cheap.
  uint64_t SlowNsOf(uint64_t ticks) const { return ticks < least_ticks_ ? 0 : NsOf(ticks); }

 private:
  double NsPerTick() const;

  uint64_t least_ns_ = UINT64_MAX;
  uint64_t least_ticks_ = UINT64_MAX;
  bool each_ = false;
  uint32_t rough_uses_ = 0;
  double ns_per_tick_ = 0;
  // Since then both clocks have run: their ratio is what a tick is worth.
  const uint64_t began_ticks_;
  const uint64_t began_ns_;
};

}  // namespace server
