// Tells for how long, at least, a leader's keys have been unchanged. It maps recent log indexes to
// times, and HazardTable maps keys to indexes (docs/internals/transactions.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core/types.h"

namespace server {

class WriteTimes {
 public:
  // The leader of `term` serves, and has executed all entries up to `index`.
  //
  // `now_ms` may have been read long before the last of those writes. So the index is dated by the
  // next time that differs, which must have been read after this call.
  void Observe(raft::Term term, raft::Index index, uint64_t now_ms) {
    if (std::exchange(term_, term) != term) {
      undated_.reset();
      dated_.clear();
    }
    if (undated_ && now_ms != undated_->ms) {
      if (dated_.size() == kDatedMax) dated_.erase(dated_.begin(), dated_.end() - kDatedMax / 2);
      dated_.push_back({undated_->index, now_ms + 1});  // Milliseconds are rounded down.
      undated_.reset();
    }
    if (dated_.empty() || dated_.back().index < index) undated_ = {index, now_ms};
  }

  // The time since the entry was executed, or since this leader began to serve if that is shorter.
  uint32_t AgeMs(raft::Index index, uint64_t now_ms) const {
    const auto sample = std::ranges::lower_bound(dated_, index, {}, &Sample::index);
    if (sample == dated_.end() || sample->ms > now_ms) return 0;
    return static_cast<uint32_t>(std::min<uint64_t>(now_ms - sample->ms, UINT32_MAX));
  }

 private:
  struct Sample {
    raft::Index index;
    uint64_t ms;
  };

  static constexpr size_t kDatedMax = 64;

  raft::Term term_ = 0;
  std::optional<Sample> undated_;
  std::vector<Sample> dated_;  // Both fields increase.
};

}  // namespace server
