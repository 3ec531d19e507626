// Keeps a partition within its memory limit. Only the leader evicts, and it logs each deletion.
#pragma once

#include <cstdint>

#include "server/partition/key_notifier.h"
#include "server/partition/open_entry.h"
#include "server/partition/partition_state.h"
#include "storage/keyspace/eviction.h"

namespace server {

class Eviction {
 public:
  Eviction(PartitionState& state, OpenEntry& entry, KeyNotifier& notifier)
      : state_(state), entry_(entry), notifier_(notifier) {}

  // `keys_at_once` bounds one call of EvictSome; 0 means no bound.
  void SetPolicy(const storage::EvictionPolicy& policy, size_t keys_at_once);
  // The limit varies with the other data on the nodes that hold this partition's replicas.
  void set_memory_max(uint64_t bytes) { memory_max_ = bytes; }
  bool over_memory() const { return state_.keyspace().memory_bytes() > memory_max_; }
  // Call it on a leader that is over its limit. Returns false if no key can be evicted.
  bool EvictSome();
  void OnKeyspaceReplaced() { evictor_.Forget(); }

 private:
  void Evict(const storage::Evictor::Victim& victim);

  PartitionState& state_;
  OpenEntry& entry_;
  KeyNotifier& notifier_;
  uint64_t memory_max_ = UINT64_MAX;
  storage::EvictionPolicy policy_;
  size_t keys_at_once_ = 0;
  storage::Evictor evictor_;
};

}  // namespace server
