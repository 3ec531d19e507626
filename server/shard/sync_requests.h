// Has the replicas of a partition sync their logs, for WAITAOF.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

#include "raft/core/types.h"

namespace server {

class Shard;

class SyncRequests {
 public:
  explicit SyncRequests(Shard& shard) : shard_(shard) {}

  // See PersistenceApi::ConfirmSync.
  void Ask(raft::NodeId node, uint32_t partition, raft::Index index, std::function<void()> done);
  void OnFrame(raft::NodeId from, std::string_view payload);

 private:
  Shard& shard_;
  std::map<uint64_t, std::function<void()>> unanswered_;
  uint64_t last_id_ = 0;
};

}  // namespace server
