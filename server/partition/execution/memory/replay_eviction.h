// Lets a single server that may evict any key replay its log in less memory than it had
// (docs/internals/storage.md#data-that-does-not-fit).
//
// These evictions are not logged, so an absent key may be one that the log's next effect changes.
// Such an effect is therefore omitted, and its other keys are evicted too. Otherwise an effect such
// as HSET would re-create the key with only a part of its value.
//
// After the first such eviction, the server takes no checkpoint before the end of the log, and
// serves no client before that checkpoint. Otherwise a crash could bring back a part of a value, or
// an evicted key that a client has deleted since.
#pragma once

#include "server/call/cold_values.h"
#include "server/partition/execution/memory/eviction.h"

namespace server {

class ReplayEviction {
 public:
  ReplayEviction(PartitionState& state, const Eviction& eviction)
      : state_(state), eviction_(eviction) {}

  void Allow() { is_allowed_ = true; }
  // The keyspace has a checkpoint with the whole log, or was replaced.
  void End();

  // Evicts until dropping values can free that much, and reach the partition's limit. Returns false
  // if it may not.
  bool MakeRoom(size_t bytes);
  // For each effect, while the state has unlogged evictions.
  bool Omits(const KeyUse& effect);

 private:
  void Evict(int database, const storage::HashedKey& key);

  PartitionState& state_;
  const Eviction& eviction_;
  storage::Evictor evictor_;
  bool is_allowed_ = false;
};

}  // namespace server
