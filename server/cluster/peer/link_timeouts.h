// The timeouts of peer links. The classes do no I/O and read no clock.
#pragma once

#include <algorithm>
#include <cstdint>

#include "discovery/backoff.h"

namespace server {

// The longest regular interval between two ticks.
inline constexpr uint64_t kPeerTickIntervalMaxMs = 100;

// A clock that nearly stops while its thread is paused. Timeouts for peers use it, because a peer's
// bytes may be waiting unread after such a pause.
class RunningClock {
 public:
  void Tick(uint64_t monotonic_ms) {
    now_ms_ += std::min(monotonic_ms - ticked_ms_, kStepMaxMs);
    ticked_ms_ = monotonic_ms;
  }
  uint64_t now_ms() const { return now_ms_; }

 private:
  static constexpr uint64_t kStepMaxMs = kPeerTickIntervalMaxMs + 20;  // Allows for late timers.

  uint64_t now_ms_ = 0;
  uint64_t ticked_ms_ = 0;
};

// Decides when an outgoing link dials and when an attempt has timed out.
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

// The idle timeout of an inbound link. A peer identifies itself at once and then announces itself
// several times a second. Without a timeout, a connection that never sends, or whose peer vanished
// without a FIN, would stay open forever.
//
// Times come from a RunningClock, so a pause of this process does not close links.
class InboundTimeout {
 public:
  static constexpr uint64_t kUntilIdentifiedMs = 3000;
  static constexpr uint64_t kSilenceMs = 30'000;

  explicit InboundTimeout(uint64_t now_ms) : since_ms_(now_ms) {}

  // Received bytes extend the timeout only for an identified peer.
  void OnReceived(uint64_t now_ms) {
    if (identified_) since_ms_ = now_ms;
  }
  void OnIdentified(uint64_t now_ms) {
    identified_ = true;
    since_ms_ = now_ms;
  }
  bool IsOver(uint64_t now_ms) const {
    return now_ms - since_ms_ > (identified_ ? kSilenceMs : kUntilIdentifiedMs);
  }

 private:
  uint64_t since_ms_;
  bool identified_ = false;
};

}  // namespace server
