#include "server/cluster/peer/link_timeouts.h"

namespace server {
namespace {

constexpr uint64_t kBackoffFirstMs = 20;
constexpr uint64_t kBackoffMaxMs = 500;
constexpr uint64_t kRareRetryMs = 1000;  // An unknown name costs the DNS servers several queries.
constexpr uint64_t kDialTimeoutMs = 2000;
// TCP retransmits a SYN only after a second, so dialling again is faster. Every fourth dial gets
// the full timeout, so that a distant peer is reached too.
constexpr uint64_t kConnectTimeoutMs = 250;
constexpr uint64_t kFullTimeoutEvery = 4;

}  // namespace

DialSchedule::DialSchedule(uint64_t seed)
    : backoff_({.first_ms = kBackoffFirstMs, .max_ms = kBackoffMaxMs, .seed = seed}) {}

void DialSchedule::Tick(uint64_t monotonic_ms) {
  now_ms_ = monotonic_ms;
  clock_.Tick(monotonic_ms);
}

void DialSchedule::OnFailed(Retry retry) {
  tried_ = true;
  failed_ms_ = now_ms_;
  if (retry == Retry::kAtOnce) return DialSoon();
  ++failed_dials_;
  if (retry == Retry::kLongestBackoff) backoff_.SetLongest();
  delay_ms_ = retry == Retry::kRarely ? kRareRetryMs : backoff_.Next();
}

bool DialSchedule::TimedOut(bool connected) const {
  const bool full = connected || failed_dials_ % kFullTimeoutEvery == kFullTimeoutEvery - 1;
  return clock_.now_ms() - started_ms_ > (full ? kDialTimeoutMs : kConnectTimeoutMs);
}

}  // namespace server
