// Recognises a cache that only gets writes. Holding more keys would save it no misses.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace server {

class ReadWatch {
 public:
  struct Sample {
    uint64_t keys = 0;
    uint64_t evictions = 0;  // Since the process began, like the next.
    uint64_t reads = 0;
  };

  void Update(const Sample& sample) {
    constexpr uint64_t kEvictionsPerRead = 64;
    const Sample before = std::exchange(last_, sample);
    const uint64_t unread = unread_evictions_ + sample.evictions - before.evictions;
    const uint64_t read = kEvictionsPerRead * (sample.reads - before.reads);
    unread_evictions_ = std::min(unread - std::min(unread, read), 2 * sample.keys);
  }

  // It has evicted as many keys as it holds, with next to no reads. A warm-up evicts fewer.
  bool is_unread() const { return unread_evictions_ > last_.keys; }

 private:
  Sample last_;
  uint64_t unread_evictions_ = 0;
};

}  // namespace server
