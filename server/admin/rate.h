// The rate of a counter, averaged over its last samples, for INFO's instantaneous_* fields.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace server {

class Rate {
 public:
  // Call it about ten times a second. A reset of the counter gives a sample of 0.
  void Sample(uint64_t now_ms, uint64_t count) {
    if (last_ms_ != 0 && now_ms > last_ms_) {
      const uint64_t risen = count >= last_count_ ? count - last_count_ : 0;
      samples_[next_++ % samples_.size()] = risen * 1000 / (now_ms - last_ms_);
    }
    last_ms_ = now_ms;
    last_count_ = count;
  }
  uint64_t per_second() const {
    uint64_t sum = 0;
    for (const uint64_t sample : samples_) sum += sample;
    return sum / samples_.size();
  }

 private:
  std::array<uint64_t, 16> samples_{};
  size_t next_ = 0;
  uint64_t last_ms_ = 0;
  uint64_t last_count_ = 0;
};

}  // namespace server
