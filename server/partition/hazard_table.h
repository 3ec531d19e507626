// Records which log index last wrote a key, so that a read never reveals an uncommitted write. The
// size is fixed: keys that share a bucket only wait a little longer than necessary.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/core/types.h"
#include "storage/keyspace/prefetch.h"

namespace server {

class HazardTable {
 public:
  void Wrote(uint64_t key_hash, raft::Index index) {
    buckets_[key_hash % kBuckets] = index;
    newest_ = index;
  }
  void WroteAll(raft::Index index) {
    buckets_.assign(kBuckets, index);
    newest_ = index;
  }
  // Call it after a truncation. The recorded indexes may never commit, so no read may wait for
  // them.
  void Forget() { WroteAll(0); }
  raft::Index LastWrite(uint64_t key_hash) const { return buckets_[key_hash % kBuckets]; }
  void Prefetch(uint64_t key_hash) const { storage::PrefetchLine(&buckets_[key_hash % kBuckets]); }
  raft::Index newest() const { return newest_; }

 private:
  static constexpr size_t kBuckets = 4096;
  // On the heap, so that the fields that a heartbeat reads stay close together.
  std::vector<raft::Index> buckets_ = std::vector<raft::Index>(kBuckets);
  raft::Index newest_ = 0;
};

}  // namespace server
