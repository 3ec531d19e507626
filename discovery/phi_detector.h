// The phi accrual failure detector (Hayashibara et al., SRDS 2004). It estimates whether a peer is
// dead from the length of its silence and its past heartbeat intervals. Pure: the caller supplies
// the time.
//
// phi = -log10 P(a heartbeat arrives later than now), with a normal distribution fitted to the
// window of intervals. A peer is suspected once phi reaches the threshold. Suspicion is always a
// guess: it only triggers a request for votes, and Raft decides.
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
    uint64_t first_interval_ms = 50;  // The initial estimate; at least 1.
    uint64_t silence_max_ms = 2000;
    bool operator==(const Options&) const = default;
  };

  explicit PhiDetector(const Options& options);

  // Records a sign of life. `now_ms` must be monotonic, and must not advance while this node is
  // unable to receive.
  void Heard(uint64_t now_ms);

  bool heard_before() const { return heard_; }
  uint64_t last_heard_ms() const { return last_ms_; }  // 0 before the first.
  // 0 before the first sign of life. Finite, and never falls while the peer is silent.
  double Phi(uint64_t now_ms) const;
  // When the peer will be suspected if it stays silent. UINT64_MAX before its first sign of life,
  // so an unseen peer is never suspected.
  uint64_t suspected_at_ms() const { return suspected_at_ms_; }
  bool Suspects(uint64_t now_ms) const { return now_ms >= suspected_at_ms_; }

  // Statistics of the window. The deviation is at least min_std_deviation_ms.
  double mean_ms() const;
  double deviation_ms() const;

 private:
  void Learn(uint64_t interval_ms);

  const Options options_;
  const double deviations_;  // The threshold, in standard deviations above mean plus pause.
  std::vector<uint64_t> intervals_;
  size_t next_ = 0;  // The next index to overwrite once the window is full.
  uint64_t sum_ = 0;
  uint64_t sum_of_squares_ = 0;
  bool heard_ = false;
  uint64_t last_ms_ = 0;
  uint64_t suspected_at_ms_ = UINT64_MAX;
};

}  // namespace discovery
