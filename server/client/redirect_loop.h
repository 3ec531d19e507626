// Notices a client that answers MOVED by asking the same node again, without end. phpredis does
// that if it has once failed to reach the named node, and a restarted node leads again soon.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

namespace server {

class RedirectLoop {
 public:
  // Once it is true, it stays true.
  bool is_stuck() const { return repeats_ >= kRepeatsMax; }

  // A pipeline's errors of one instant count once, and a client that polls does not get far.
  void OnMoved(std::string_view error, uint64_t now_ms) {
    const size_t hash = std::hash<std::string_view>()(error);
    if (is_stuck() || (hash == hash_ && now_ms == last_ms_)) return;
    if (hash != hash_ || now_ms - first_ms_ > kWindowMs) {
      hash_ = hash;
      first_ms_ = now_ms;
      repeats_ = 0;
    }
    last_ms_ = now_ms;
    ++repeats_;
  }

 private:
  static constexpr uint32_t kRepeatsMax = 500;
  static constexpr uint64_t kWindowMs = 3000;

  size_t hash_ = 0;
  uint64_t first_ms_ = 0;
  uint64_t last_ms_ = 0;
  uint32_t repeats_ = 0;
};

}  // namespace server
