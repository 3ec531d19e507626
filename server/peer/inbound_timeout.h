// The idle timeout of an inbound link. A peer identifies itself at once and then announces itself
// several times a second. Without a timeout, a connection that never sends, or whose peer vanished
// without a FIN, would stay open forever.
//
// Times come from a RunningClock, so a pause of this process does not close links.
#pragma once

#include <cstdint>

namespace server {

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
