// Whether a peer is likely to be dead, by how long it has been silent and how regularly it spoke
// before: the phi accrual failure detector (Hayashibara et al., SRDS 2004). Pure: times are given.
//
// phi = -log10 P(a heartbeat still comes, later than this), taking intervals to be normally
// distributed as those of the window were. A peer is suspected once phi reaches the threshold. That
// is a guess, whatever its value: who acts on it asks for votes, and Raft alone decides.
//
// The estimate is bounded on both sides. The deviation has a floor and a pause is allowed on top of
// the mean, so that jitter on a quiet network is not taken for a failure. Each sample is capped at
// the silence that was tolerable when it ended, and `silence_max_ms` of silence is always
// suspicious, so that one long outage does not hide the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace discovery {

class PhiDetector {
 public:
  struct Options {
    double threshold = 8;                // At least 0.5.
    size_t window = 200;                 // Intervals that are remembered; at least 2.
    uint64_t min_std_deviation_ms = 20;  // At least 1.
    uint64_t acceptable_pause_ms = 150;
    uint64_t first_interval_ms = 50;  // What is expected before anything was learnt; at least 1.
    uint64_t silence_max_ms = 2000;
    bool operator==(const Options&) const = default;
  };

  explicit PhiDetector(const Options& options);

  // A sign of life. `now_ms` is of a clock that never goes back, and that stands still while
  // nobody could have heard anything.
  void Heard(uint64_t now_ms);

  bool heard_before() const { return heard_; }
  uint64_t last_heard_ms() const { return last_ms_; }  // 0 before the first.
  // 0 before the first sign of life. Finite, and never falls while the peer is silent.
  double Phi(uint64_t now_ms) const;
  // When the peer will be suspected, if it stays silent until then. UINT64_MAX before its first
  // sign: who was never there cannot be missed.
  uint64_t suspected_at_ms() const { return suspected_at_ms_; }
  bool Suspects(uint64_t now_ms) const { return now_ms >= suspected_at_ms_; }

  // Of the intervals remembered; the deviation is not less than its minimum.
  double mean_ms() const;
  double deviation_ms() const;

 private:
  void Learn(uint64_t interval_ms);

  const Options options_;
  const double deviations_;  // By which the mean and the pause are exceeded at the threshold.
  std::vector<uint64_t> intervals_;
  size_t next_ = 0;  // The place in intervals_ that the next one takes, once the window is full.
  uint64_t sum_ = 0;
  uint64_t sum_of_squares_ = 0;
  bool heard_ = false;
  uint64_t last_ms_ = 0;
  uint64_t suspected_at_ms_ = UINT64_MAX;
};

}  // namespace discovery
