// Slows a leader down to the speed at which this follower can apply entries.
//
// A leader reorders commands that wait for cold values, and a follower cannot. The follower's
// backlog could therefore grow without bound, and a failover would have to wait for all of it. So
// the follower reports its writes to the log later, as a slow disk would.
#pragma once

#include <algorithm>
#include <cstdint>

#include "raft/core/types.h"

namespace server {

class ApplyPace {
 public:
  void Update(uint64_t now_ms, raft::Index executed, raft::Index commit) {
    if (executed >= commit) {
      was_in_step_ = true;
      lag_ms_ = 0;
      awaited_ = 0;
      return;
    }
    const bool has_reached = executed >= awaited_;
    if (awaited_ != 0) lag_ms_ = std::max(has_reached ? 0 : lag_ms_, now_ms - awaited_ms_);
    if (!has_reached) return;
    awaited_ = commit;
    awaited_ms_ = now_ms;
  }

  // A replay after a start delays nothing, because slower writes would hardly shorten it.
  uint64_t delay_ms() const {
    if (!was_in_step_ || lag_ms_ <= kFreeLagMs) return 0;
    return std::min((lag_ms_ - kFreeLagMs) / 4, kDelayMsMax);
  }

 private:
  static constexpr uint64_t kFreeLagMs = 1000;
  static constexpr uint64_t kDelayMsMax = 500;

  raft::Index awaited_ = 0;  // It was the commit index at `awaited_ms_`.
  uint64_t awaited_ms_ = 0;
  uint64_t lag_ms_ = 0;
  bool was_in_step_ = false;
};

}  // namespace server
