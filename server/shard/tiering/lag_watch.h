// Recognises that a follower cannot keep up with its leader. It reads no clock.
#pragma once

#include <algorithm>
#include <cstdint>

#include "raft/core/types.h"

namespace server {

class LagWatch {
 public:
  struct Sample {
    uint64_t now_ms = 0;
    raft::Index last = 0;     // Of the leader's log.
    raft::Index slowest = 0;  // What all followers that answer have stored.
  };

  void Update(const Sample& sample) {
    constexpr uint64_t kPeriodMs = 250;  // Well above spare-replica-interval and a round trip.
    if (sample.now_ms - before_.now_ms < kPeriodMs) return;
    has_lag_ = sample.slowest < std::min(before_.last, sample.last);
    before_ = sample;
  }

  bool has_lag() const { return has_lag_; }

 private:
  Sample before_;
  bool has_lag_ = false;
};

}  // namespace server
