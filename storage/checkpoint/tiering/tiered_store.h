// A checkpoint store whose rows may refer to values in value files (docs/internals/tiering.md). As
// a CheckpointStore it takes and returns whole, plain values, so backups meet only the references
// of lost values. Any thread may use it, but an event loop only the functions that
// say so. The one exception is SpillValues within an entry, where blocking is the lesser evil.
//
// A checkpoint's info lists its files. A file is removed once no checkpoint lists it and nothing
// shares it.
//
// Rows and value files form one store, so no value is written for tiering alone. RocksDB itself is
// too costly for values of some kilobytes that are overwritten. Its compaction writes each value
// several times as often as value files do, and so does the garbage collection of its blob files.
// Value files need more disk space in return.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/tier/value_file.h"

namespace storage {

class PlacingWriter;

class TieredStore final : public CheckpointStore {
 public:
  // `directory` is that of `rows`. Removes the files of checkpoints that were never ingested.
  static Result<std::unique_ptr<TieredStore>> Open(std::unique_ptr<CheckpointStore> rows,
                                                   Disk& disk, const std::string& directory,
                                                   bool may_write = true);

  std::vector<PartitionId> Partitions() override { return rows_->Partitions(); }
  Status DropPartition(PartitionId partition) override;
  Result<std::optional<CheckpointInfo>> Info(PartitionId partition) override {
    return rows_->Info(partition);
  }
  Result<std::unique_ptr<CheckpointWriter>> NewWriter(PartitionId partition, Kind kind) override;
  Result<std::unique_ptr<CheckpointReader>> NewReader(PartitionId partition) override;
  TieredStore* tiered() override { return this; }

  // For a full checkpoint from a peer, whose values are to go into value files.
  Result<std::unique_ptr<CheckpointWriter>> NewSnapshotWriter(PartitionId partition);
  // For the rows of a capture with this plan.
  Result<std::unique_ptr<PlacingWriter>> NewWriter(PartitionId partition, Kind kind, TierPlan plan);
  // For a snapshot. Compressed rows stay so.
  Result<std::unique_ptr<CheckpointReader>> NewSnapshotReader(PartitionId partition);
  // Returns the rows as they are stored, and the files that they refer to.
  Result<std::unique_ptr<CheckpointReader>> NewReader(PartitionId partition, ValueFiles& files);
  void RemoveUnusedFiles();

  // An event loop may call these.
  bool has_unlisted_files() const { return has_unlisted_files_; }
  std::shared_ptr<ValueDisk> disk() const { return disk_; }

 private:
  friend class PlacingWriter;
  struct Entry {
    PartitionId partition;
    std::shared_ptr<ValueFile> file;
  };
  struct NewFile {
    std::shared_ptr<ValueFile> shared;
    std::unique_ptr<File> output;
  };

  TieredStore(std::unique_ptr<CheckpointStore> rows, Disk& disk, std::string directory);
  Result<std::unique_ptr<CheckpointWriter>> NewUnmarkedWriter(PartitionId partition, Kind kind,
                                                              TierPlan plan);
  Status FindFiles();
  Result<NewFile> CreateFile(PartitionId partition);
  void List(PartitionId partition, const std::vector<uint32_t>& files, bool replaces);

  const std::unique_ptr<CheckpointStore> rows_;
  const std::shared_ptr<ValueDisk> disk_;
  const std::string directory_;
  std::atomic<bool> has_unlisted_files_ = false;
  std::atomic<uint32_t> last_number_ = 0;
  std::mutex mutex_;
  std::map<uint32_t, Entry> files_;
  std::map<PartitionId, std::set<uint32_t>> listed_;
};

}  // namespace storage
