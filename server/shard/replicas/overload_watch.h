// Decides whether splitting a partition would relieve the thread of its leader, and whether one
// thread could run all partitions. It is pure.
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
    uint64_t threads = 1;       // Those that lead partitions in the cluster.
  };

  // A split takes no work from a thread that mostly serves its own clients. It makes scripts and
  // transactions far dearer, which would turn an overload into an outage.
  void Add(const Period& period) {
    const bool would_gain = period.busy_ms * 100 >= period.elapsed_ms * kBusyPercentMin &&
                            period.commands >= 2 * period.own_commands &&
                            period.nested * 8 < period.commands;
    overloaded_ms_ = would_gain ? overloaded_ms_ + period.elapsed_ms : 0;
    const bool would_fit =
        period.busy_ms * period.threads * 100 < period.elapsed_ms * kBusyPercentMin;
    needed_ms_ = would_fit ? 0 : needed_ms_ + period.elapsed_ms;
    underused_ms_ = needed_ms_ < kOverloadedMsMin ? underused_ms_ + period.elapsed_ms : 0;
  }
  bool underused() const { return underused_ms_ >= kUnderusedMsMin; }
  bool overloaded() const { return overloaded_ms_ >= kOverloadedMsMin; }

 private:
  static constexpr uint64_t kBusyPercentMin = 80;
  // A split lasts for a day, so a burst must not cause one.
  static constexpr uint64_t kOverloadedMsMin = 60'000;
  static constexpr uint64_t kUnderusedMsMin = uint64_t{25} * 3600 * 1000;  // It spans a daily peak.

  uint64_t overloaded_ms_ = 0;
  uint64_t needed_ms_ = 0;  // How long one thread has not been enough.
  uint64_t underused_ms_ = 0;
};

}  // namespace server
