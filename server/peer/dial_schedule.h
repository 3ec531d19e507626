// Decides when an outgoing link dials and when an attempt has timed out. It does no I/O.
#pragma once

#include <cstdint>

#include "discovery/backoff.h"
#include "server/peer/running_clock.h"

namespace server {

class DialSchedule {
 public:
  enum class Retry {
    kAtOnce,  // An established link broke.
    kBackoff,
    kLongestBackoff,
    kRarely,  // The link is not needed, or its name has no address.
  };

  explicit DialSchedule(uint64_t seed);

  void Tick(uint64_t monotonic_ms);
  void RestartTimeout() { started_ms_ = clock_.now_ms(); }
  void OnUp() { backoff_.Reset(); }
  void OnFailed(Retry retry);
  void DialSoon() { delay_ms_ = 0; }

  bool due() const { return now_ms_ - failed_ms_ >= delay_ms_; }
  // Whether the delay is so long that a slow tick adds little to it.
  bool waits_long() const { return delay_ms_ > 2 * kPeerTickIntervalMaxMs; }
  // `connected` says that the TCP handshake is complete and only the announcement is missing.
  bool TimedOut(bool connected) const;
  uint64_t failed_dials() const { return failed_dials_; }
  bool tried() const { return tried_; }

 private:
  discovery::Backoff backoff_;
  uint64_t now_ms_ = 0;
  uint64_t failed_ms_ = 0;
  uint64_t delay_ms_ = 0;
  RunningClock clock_;
  uint64_t started_ms_ = 0;  // On clock_.
  uint64_t failed_dials_ = 0;
  bool tried_ = false;
};

}  // namespace server
