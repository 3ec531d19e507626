// The node's part in `tiering` (docs/internals/tiering.md): it turns tiering-max-disk into bytes,
// bounds a cache's rate of writing, removes value files that nothing needs any more, and keeps the
// data directory out of the page cache.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <utility>

#include "server/platform/config/settings.h"
#include "server/shard/shard_group.h"
#include "server/transfer/backup/rdb_worker.h"
#include "storage/checkpoint/tiering/tiered_store.h"

namespace server {

// `tiering-max-write-rate`
class WriteAllowance {
 public:
  static constexpr uint64_t kBurstMs = 60'000;

  struct Sample {
    uint64_t now_ms;
    uint64_t bytes_per_second;  // 0: no limit.
    uint64_t written_bytes;     // Since the start.
  };
  // Returns whether values may be written.
  bool Update(const Sample& sample);

 private:
  Sample last_ = {};
  double used_bytes_ = 0;
  bool may_write_ = true;
};

// `tiering-max-disk 0`. A leader evicts for all replicas, so if other files take the space that its
// values need, the limit waits for its partitions to be handed over.
class AutomaticDiskLimit {
 public:
  static constexpr uint64_t kHandoverMs = 30'000;

  struct Sample {
    uint64_t now_ms;
    storage::DiskSpace space;
    uint64_t file_bytes;  // Value files and temporary files.

    uint64_t value_bytes;
    bool has_peers;
    bool leads;
    uint64_t usual_room = 0;  // The room() that most nodes have at least.
  };
  uint64_t Update(const Sample& sample);   // Returns the limit.
  uint64_t room() const { return room_; }  // The limit that this disk alone would give.
  bool exceeds_disk() const { return exceeds_disk_; }

 private:
  uint64_t limit_ = UINT64_MAX;
  uint64_t room_ = 0;
  uint64_t waits_since_ms_ = 0;
  bool exceeds_disk_ = false;
};

class TierWatch {
 public:
  TierWatch(const Settings& settings, ShardGroup& shards, storage::TieredStore& store,
            RdbWorker& saves, std::string directory)
      : settings_(settings),
        shards_(shards),
        store_(store),
        saves_(saves),
        directory_(std::move(directory)) {}

  void Tick(uint64_t now_ms);
  bool lacks_disk() const { return automatic_.exceeds_disk(); }  // The node should not lead.

 private:
  using Limit = std::tuple<TieringMode, int64_t, uint64_t>;

  void Update(uint64_t now_ms);
  uint64_t UsualRoom() const;
  void WarnIfFull(uint64_t bytes);

  const Settings& settings_;
  ShardGroup& shards_;
  storage::TieredStore& store_;
  RdbWorker& saves_;
  const std::string directory_;
  Limit limit_ = {};
  AutomaticDiskLimit automatic_;
  WriteAllowance allowance_;
  uint64_t updated_ms_ = 0;
  uint64_t removed_ms_ = 0;
  uint64_t uncached_ms_ = 0;
  bool has_warned_ = false;
};

}  // namespace server
