// Tells followers which keys their leader's clients read. Followers see only writes, so a new
// leader would otherwise evict keys that are read often. See storage/keyspace/access_recorder.h.
//
// Hints bypass the log, so that reads cause no disk traffic. Their rate is limited, and the hints
// beyond it are dropped.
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
