// When a connection that a peer dialled has been silent for too long: whoever it is says its name
// at once, and from then on several times a second that it is there. One that vanished without a
// word (no FIN), or never meant to say anything, would be held for ever.
//
// Times are milliseconds of a clock that stands still while this process does: what was said
// meanwhile waits in the socket, and is read before anybody is given up.
#pragma once

#include <cstdint>

namespace server {

class InboundTimeout {
 public:
  static constexpr uint64_t kUntilNamedMs = 3000;
  static constexpr uint64_t kSilenceMs = 30'000;

  explicit InboundTimeout(uint64_t now_ms) : since_ms_(now_ms) {}

  // Bytes have come. They prolong nothing for who has not said its name.
  void Heard(uint64_t now_ms) {
    if (named_) since_ms_ = now_ms;
  }
  void Named(uint64_t now_ms) {
    named_ = true;
    since_ms_ = now_ms;
  }
  bool IsOver(uint64_t now_ms) const {
    return now_ms - since_ms_ > (named_ ? kSilenceMs : kUntilNamedMs);
  }

 private:
  uint64_t since_ms_;
  bool named_ = false;
};

}  // namespace server
