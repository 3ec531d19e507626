// Decides whether the shards that have missed their ticks are busy or hung. No I/O, no clock.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace server {

class StallWatch {
 public:
  struct Options {
    uint64_t period_ms = 0;    // The longest regular time between two ticks of a shard.
    uint64_t busy_ms_max = 0;  // cluster-busy-timeout
  };
  struct Sample {
    uint64_t ticked_ms = 0;  // The shard's last tick; 0 if it does not run.
    uint64_t cpu_ns = 0;     // Of its thread. These two matter only if IsLate.
    bool runnable = false;
  };
  enum class State {
    kOnTime,
    kBusy,
    kHung,     // It sleeps, or waits for a disk or a lock.
    kOverdue,  // It has not ticked for busy_ms_max.
  };
  struct Verdict {
    std::vector<State> shards = {};
    uint64_t busy_ms = 0;  // The longest stall of a busy shard; 0 if none is busy.
    bool deaf = false;     // The silence of peers must not be held against them now.
  };

  explicit StallWatch(const Options& options) : options_(options) {}

  bool IsLate(uint64_t ticked_ms, uint64_t now_ms) const {
    return ticked_ms != 0 && now_ms >= ticked_ms + 2 * options_.period_ms;
  }
  // Call it once in each period while a shard is late, with a sample for each shard.
  Verdict Judge(std::span<const Sample> samples, uint64_t now_ms);
  // How long a verdict stays valid without a newer one.
  uint64_t valid_ms() const { return 3 * options_.period_ms; }

 private:
  struct Stall {
    Sample last = {};
    uint64_t ran_ms = 0;  // When the thread was last seen working in this stall; 0: never.
  };

  State StateOf(Stall& stall, const Sample& sample, uint64_t now_ms) const;

  const Options options_;
  std::vector<Stall> stalls_;
  uint64_t deaf_since_ms_ = 0;
  uint64_t deaf_until_ms_ = 0;
};

}  // namespace server
