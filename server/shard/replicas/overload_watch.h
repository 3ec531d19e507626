// Decides whether splitting a partition would relieve the thread of its leader. It is pure.
#pragma once

#include <cstdint>

namespace server {

class OverloadWatch {
 public:
  // What has happened in one period of about ten seconds.
  struct Period {
    uint64_t elapsed_ms = 0;
    uint64_t busy_ms = 0;       // The thread's CPU time.
    uint64_t own_commands = 0;  // Those of the thread's own clients, for any partition.
    uint64_t commands = 0;      // Those that have run in the partition.
    uint64_t nested = 0;        // The partition's commands in scripts and transactions.
  };

  // A split takes no work from a thread that mostly serves its own clients. It makes scripts and
  // transactions far dearer, which would turn an overload into an outage.
  void Add(const Period& period) {
    const bool would_gain = period.busy_ms * 100 >= period.elapsed_ms * kBusyPercentMin &&
                            period.commands >= 2 * period.own_commands &&
                            period.nested * 8 < period.commands;
    overloaded_ms_ = would_gain ? overloaded_ms_ + period.elapsed_ms : 0;
  }
  bool overloaded() const { return overloaded_ms_ >= kOverloadedMsMin; }

 private:
  static constexpr uint64_t kBusyPercentMin = 80;
  // A split is not undone, so a burst must not cause one.
  static constexpr uint64_t kOverloadedMsMin = 60'000;

  uint64_t overloaded_ms_ = 0;
};

}  // namespace server
