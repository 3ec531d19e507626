// The steps of long work, such as queries, that wait for a shard's thread. They run in slices
// between event loop iterations, so the delay of other commands does not grow with their number.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "base/function_ref.h"

namespace server {

class StepQueue {
 public:
  static constexpr uint64_t kSliceNsMin = 250'000;
  static constexpr uint64_t kSliceNsMax = 5'000'000;

  bool empty() const { return steps_.empty(); }
  void Add(std::function<void()> step) { steps_.push_back(std::move(step)); }

  // Runs steps in their order until the slice is over. A slice lasts as long as the steps have
  // waited since the previous one, so that busy clients cannot starve them.
  void RunSlice(base::FunctionRef<uint64_t()> read_clock_ns) {
    uint64_t now_ns = read_clock_ns();
    const uint64_t waited_ns = now_ns - paused_ns_.value_or(now_ns);
    const uint64_t end_ns = now_ns + std::clamp(waited_ns, kSliceNsMin, kSliceNsMax);
    while (!steps_.empty() && now_ns < end_ns) {
      const std::function<void()> step = std::move(steps_.front());
      steps_.pop_front();
      step();
      now_ns = read_clock_ns();
    }
    paused_ns_ = steps_.empty() ? std::nullopt : std::optional(now_ns);
  }

 private:
  std::deque<std::function<void()>> steps_;
  std::optional<uint64_t> paused_ns_;  // The end of the previous slice, if it left any steps.
};

}  // namespace server
