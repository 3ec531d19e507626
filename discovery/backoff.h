// Exponential backoff with a limit. Jitter shortens each delay by a random part, so that nodes that
// lost the same peer do not redial in step. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/random.h"

namespace discovery {

class Backoff {
 public:
  struct Options {
    uint64_t first_ms = 20;
    uint64_t max_ms = 500;
    uint64_t seed = 1;
  };

  explicit Backoff(const Options& options) : options_(options), random_(options.seed) {}

  // Returns a delay between half the current step and the full step. Steps double up to the limit.
  uint64_t Next() {
    step_ms_ = step_ms_ == 0 ? options_.first_ms : std::min(step_ms_ * 2, options_.max_ms);
    return step_ms_ - Random(step_ms_ / 2 + 1);
  }
  void Reset() { step_ms_ = 0; }
  // Skips to the longest step.
  void SetLongest() { step_ms_ = options_.max_ms; }

 private:
  uint64_t Random(uint64_t bound) { return base::NextRandom(random_) % bound; }

  Options options_;
  uint64_t random_;
  uint64_t step_ms_ = 0;
};

}  // namespace discovery
