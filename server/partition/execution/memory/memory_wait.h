// Bounds how long a checkpoint or a digest waits for the memory of a long record.
#pragma once

#include <cstdint>
#include <optional>

namespace server {

class MemoryWait {
 public:
  static constexpr uint64_t kLongestMs = 30'000;

  // Call it after each attempt. Returns true once all attempts have failed for kLongestMs.
  bool IsOverdue(bool lacks_memory, uint64_t now_ms) {
    if (!lacks_memory) {
      since_ms_.reset();
      return false;
    }
    if (!since_ms_) since_ms_ = now_ms;
    return now_ms - *since_ms_ >= kLongestMs;
  }

 private:
  std::optional<uint64_t> since_ms_;
};

}  // namespace server
