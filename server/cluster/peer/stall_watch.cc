#include "server/cluster/peer/stall_watch.h"

#include <algorithm>

namespace server {

StallWatch::State StallWatch::StateOf(Stall& stall, const Sample& sample, uint64_t now_ms) const {
  // The kernel pauses a thread that writes much to a file for up to 200 ms at a time.
  constexpr uint64_t kBlockedMsMax = 250;
  if (!IsLate(sample.ticked_ms, now_ms)) return State::kOnTime;
  const bool same_stall = stall.last.ticked_ms == sample.ticked_ms;
  if (!same_stall) stall.ran_ms = 0;
  // On an overloaded machine, a runnable thread may get no processor time for long.
  if (sample.runnable || (same_stall && sample.cpu_ns > stall.last.cpu_ns)) stall.ran_ms = now_ms;
  stall.last = sample;
  if (now_ms - sample.ticked_ms > options_.busy_ms_max) return State::kOverdue;
  return stall.ran_ms != 0 && now_ms - stall.ran_ms <= kBlockedMsMax ? State::kBusy : State::kHung;
}

StallWatch::Verdict StallWatch::Judge(std::span<const Sample> samples, uint64_t now_ms) {
  stalls_.resize(samples.size());
  Verdict verdict;
  for (size_t i = 0; i < samples.size(); ++i) {
    verdict.shards.push_back(StateOf(stalls_[i], samples[i], now_ms));
    if (verdict.shards.back() == State::kBusy)
      verdict.busy_ms = std::max(verdict.busy_ms, now_ms - samples[i].ticked_ms);
  }
  // Deafness pauses for a period once every shard has read its links since it began. Otherwise
  // shards with overlapping long commands would hide a dead peer for ever.
  if (now_ms >= deaf_until_ms_) deaf_since_ms_ = now_ms;
  verdict.deaf = verdict.busy_ms != 0 && now_ms - verdict.busy_ms <= deaf_since_ms_;
  deaf_until_ms_ = verdict.deaf ? now_ms + valid_ms() : 0;
  return verdict;
}

}  // namespace server
