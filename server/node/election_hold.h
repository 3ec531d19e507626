// Keeps the node out of elections after a restart with a lower election-timeout-ms.
//
// Its voters made promises for the old timeout, and an isolated leader's lease may still rely on
// them.
#pragma once

#include <cstdint>

#include "server/node/node_storage.h"

namespace server {

class ElectionHold {
 public:
  ElectionHold(const Settings& settings, ShardGroup& shards, NodeStorage& storage)
      : settings_(settings), shards_(shards), storage_(storage) {}

  bool Start();  // Returns false if a higher timeout cannot be saved.
  void Tick(uint64_t now_ms);
  bool active() const { return hold_ms_ != 0; }

 private:
  bool SaveTimeout();

  const Settings& settings_;
  ShardGroup& shards_;
  NodeStorage& storage_;
  uint64_t hold_ms_ = 0;  // Counts from the first tick.
  uint64_t end_ms_ = 0;
};

}  // namespace server
