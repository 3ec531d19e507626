// Has the replicas of a partition sync their logs, for WAITAOF.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <tuple>

#include "server/cluster/asker.h"

namespace server {

class Shard;

// The payload of PeerFrame::kLogSync. The answer repeats the request.
struct SyncFrame {
  bool is_answer = false;
  uint32_t shard = 0;  // The one that asks.
  uint64_t id = 0;
  uint32_t partition = 0;
  raft::Index index = 0;

  static auto Fields(auto& self) {
    return std::tie(self.is_answer, self.shard, self.id, self.partition, self.index);
  }
};

class SyncRequests {
 public:
  explicit SyncRequests(Shard& shard);

  // See PersistenceApi::ConfirmSync.
  void Ask(raft::NodeId node, uint32_t partition, raft::Index index, std::function<void()> done);
  void OnFrame(raft::NodeId from, std::string_view payload);

 private:
  Shard& shard_;
  Asker<> asker_;
};

}  // namespace server
