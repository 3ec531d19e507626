// Tells how busy a node's event loops and I/O threads are, and whether they limit it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <vector>

#include "server/commands/overview/facts.h"

namespace server::overview {

// The totals of one shard since its start.
struct BusyTimes {
  uint64_t now_ms = 0;
  uint64_t loop_ms = 0;
  uint64_t background_ms = 0;  // A part of loop_ms. That work fills any time that clients leave.
  uint64_t io_threads_ms = 0;
  uint64_t io_threads = 0;  // In use now.
};

class BusyWatch {
 public:
  // Call it every kSampleMs, with the same shards in the same order.
  void Add(const std::vector<BusyTimes>& shards) {
    facts_ = {};
    for (const auto& [before, now] : std::views::zip(before_, shards)) {
      const uint64_t ms = std::max<uint64_t>(now.now_ms - before.now_ms, 1);
      const uint64_t loop_ms = now.loop_ms - before.loop_ms;
      const uint64_t background_ms =
          now.background_ms - std::min(now.background_ms, before.background_ms);
      facts_.loop_percent =
          std::max(facts_.loop_percent, Percent(loop_ms - std::min(loop_ms, background_ms), ms));
      if (now.io_threads == 0) continue;
      facts_.io_threads = now.io_threads;
      facts_.io_threads_percent =
          Percent(now.io_threads_ms - before.io_threads_ms, ms * now.io_threads);
    }
    before_ = shards;
    loop_samples_ = facts_.loop_percent >= kLimitPercent ? loop_samples_ + 1 : 0;
    io_threads_samples_ = facts_.io_threads_percent >= kLimitPercent ? io_threads_samples_ + 1 : 0;
    facts_.loop_limits = loop_samples_ >= kLimitSamples;
    facts_.io_threads_limit = io_threads_samples_ >= kLimitSamples;
  }
  const BusyFacts& facts() const { return facts_; }

 private:
  static constexpr uint64_t kLimitPercent = 90;
  static constexpr uint64_t kLimitSamples = 30'000 / kSampleMs;

  static uint64_t Percent(uint64_t part, uint64_t whole) {
    return std::min<uint64_t>(100 * part / whole, 100);
  }

  std::vector<BusyTimes> before_;
  BusyFacts facts_;
  uint64_t loop_samples_ = 0;  // Consecutive ones at the limit, also for the next.
  uint64_t io_threads_samples_ = 0;
};

}  // namespace server::overview
