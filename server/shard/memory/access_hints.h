// Tells followers which keys their leader's clients read, so that a new leader knows what to evict.
// See storage/keyspace/access_recorder.h. Hints bypass the log, and their rate is limited.
#pragma once

#include <cstddef>
#include <string_view>

namespace server {

class Shard;

class AccessHints {
 public:
  void Send(Shard& shard);  // Call it every 100 ms.
  static void OnFrame(Shard& shard, std::string_view payload);

 private:
  static constexpr size_t kBurstBytes = 2 << 20;

  size_t credit_bytes_ = kBurstBytes;
  bool collecting_ = false;
};

}  // namespace server
