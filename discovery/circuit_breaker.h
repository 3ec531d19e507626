// Guards traffic to a peer that can be deferred or redirected: forwarded commands and snapshots.
// While the breaker is open, they fail immediately instead of waiting for an unresponsive peer.
// Pure: the caller supplies the time and a random seed.
//
//   closed ── failures in a row, or suspicion ──▶ open ── after a while ──▶ half-open
//      ▲                                           ▲                           │
//      └────────── the first good sign ────────────┴──── the probe failed ─────┘
//
// Votes, heartbeats and appends bypass the breaker, and the first sign of life closes it from any
// state. A breaker that kept a recovered follower out would remove redundancy.
#pragma once

#include <cstdint>
#include <string_view>

#include "discovery/backoff.h"

namespace discovery {

class CircuitBreaker {
 public:
  enum class State : uint8_t { kClosed, kOpen, kHalfOpen };

  struct Options {
    uint32_t failures_max = 3;  // Consecutive failures that open it.
    // Delay before a probe. Doubles after each failed probe.
    uint64_t open_first_ms = 200;
    uint64_t open_max_ms = 5000;
    uint64_t probe_ms = 1000;  // Timeout of a probe.
    uint64_t seed = 1;
  };

  explicit CircuitBreaker(const Options& options);

  // Whether a request may be sent now. The half-open state admits one probe at a time, so call this
  // only when about to send.
  bool Admit(uint64_t now_ms);

  void OnGood();  // The peer answers.
  // A dial, a link or an admitted request failed.
  void OnFailure(uint64_t now_ms);
  // The failure detector suspects the peer. Opens the breaker immediately.
  void OnSuspected(uint64_t now_ms);

  State StateAt(uint64_t now_ms) const;
  uint64_t times_opened() const { return times_opened_; }

 private:
  void Open(uint64_t now_ms);

  Options options_;
  Backoff backoff_;
  bool closed_ = true;
  uint32_t failures_ = 0;        // Consecutive failures while closed.
  uint64_t retry_at_ms_ = 0;     // While not closed: the earliest time for a probe.
  uint64_t probe_until_ms_ = 0;  // 0: no probe is under way.
  uint64_t times_opened_ = 0;
};

std::string_view WordOf(CircuitBreaker::State state);  // "closed", "open", "half-open".

}  // namespace discovery
