// Whether it is of use to send a peer what can wait or go elsewhere: forwarded commands, snapshots.
// While it is open those fail at once instead of waiting for a peer that does not answer. Pure:
// times are given, and chance is a seed.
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
    uint32_t failures_max = 3;  // In a row; that many open it.
    uint64_t open_first_ms =
        200;  // Then one probe is let through; twice as long each time it fails.
    uint64_t open_max_ms = 5000;
    uint64_t probe_ms = 1000;  // For so long the outcome of a probe is waited for.
    uint64_t seed = 1;
  };

  explicit CircuitBreaker(const Options& options);

  // Whether this may be sent now. In the half-open state one may, as a probe, until its outcome is
  // known; ask only to send.
  bool Admit(uint64_t now_ms);

  void OnGood();  // The peer answers.
  // A dial, a link or something admitted has failed.
  void OnFailure(uint64_t now_ms);
  // The failure detector gives it up: opens at once.
  void OnSuspected(uint64_t now_ms);

  State StateAt(uint64_t now_ms) const;
  uint64_t times_opened() const { return times_opened_; }

 private:
  void Open(uint64_t now_ms);

  Options options_;
  Backoff backoff_;
  bool closed_ = true;
  uint32_t failures_ = 0;        // In a row, while it is closed.
  uint64_t retry_at_ms_ = 0;     // While it is not: when something may be tried.
  uint64_t probe_until_ms_ = 0;  // 0: no probe is under way.
  uint64_t times_opened_ = 0;
};

std::string_view WordOf(CircuitBreaker::State state);  // "closed", "open", "half-open".

}  // namespace discovery
