// What the threads of a node know about long work in the cluster, and the clock that it slows down.
// See "Busy threads" in docs/internals/failover.md.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace server {

// Thread-safe. All times are monotonic.
class BusyMarks {
 public:
  // Long work is reported at least this often.
  static constexpr uint64_t kReportEveryMs = 100;

  // Some node, perhaps this one, runs a long command or replicates a huge entry.
  void MarkBusy(uint64_t now_ms) { busy_until_ms_ = now_ms + 3 * kReportEveryMs; }
  bool busy(uint64_t now_ms) const { return now_ms < busy_until_ms_; }

  // A shard of this node is too busy to read its links, which carry messages for all shards.
  void SetDeafUntil(uint64_t until_ms, uint64_t now_ms) {
    if (now_ms >= deaf_until_ms_) ++deafness_;
    deaf_until_ms_ = until_ms;
  }
  // Each caller keeps its own `seen`. The node counts as hearing if it has heard at any time since
  // that caller last asked, because a shard that runs one long command after another never ticks
  // during a pause.
  bool IsDeaf(uint64_t now_ms, uint64_t& seen) const {
    const uint64_t deafness = deafness_;
    return std::exchange(seen, deafness) == deafness && now_ms < deaf_until_ms_;
  }

 private:
  std::atomic<uint64_t> busy_until_ms_ = 0;
  std::atomic<uint64_t> deaf_until_ms_ = 0;
  std::atomic<uint64_t> deafness_ = 0;  // Numbers the periods of deafness.
};

// The clock for timeouts that fail commands or close links. It runs slowly while the cluster is
// busy, so that a timeout of a second outlasts the default cluster-busy-timeout. It never stops,
// because a cluster may be busy all the time.
class SlowClock {
 public:
  static constexpr uint64_t kSlowdown = 64;

  // `busy` applies to all the time since the last call. Returns the time in milliseconds.
  uint64_t Advance(uint64_t monotonic_ns, bool busy) {
    const uint64_t passed_ns = monotonic_ns - read_ns_;
    slow_ns_ += busy && read_ns_ != 0 ? passed_ns / kSlowdown : passed_ns;
    read_ns_ = monotonic_ns;
    return slow_ns_ / 1'000'000;
  }

 private:
  uint64_t read_ns_ = 0;
  uint64_t slow_ns_ = 0;
};

}  // namespace server
