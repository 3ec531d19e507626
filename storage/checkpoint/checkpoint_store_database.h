// Wraps RocksDB for the checkpoint store: options, column families that outlive their readers, and
// error conversion.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/result.h"

namespace storage {

Error RocksError(const rocksdb::Status& status, const std::string& what);

// One partition's rows. A full checkpoint replaces the family by its next generation instead of
// overwriting it, so the old rows cause no further work.
class CheckpointFamily {
 public:
  CheckpointFamily(std::shared_ptr<rocksdb::DB> database, rocksdb::ColumnFamilyHandle* handle,
                   uint64_t generation)
      : database_(std::move(database)), handle_(handle), generation_(generation) {}
  ~CheckpointFamily();
  CheckpointFamily(const CheckpointFamily&) = delete;
  CheckpointFamily& operator=(const CheckpointFamily&) = delete;

  rocksdb::DB& database() const { return *database_; }
  rocksdb::ColumnFamilyHandle* handle() const { return handle_; }
  uint64_t generation() const { return generation_; }
  uint64_t ingestions() const { return ingestions_; }  // Attempts since the store was opened.

  // Makes the files part of the family, atomically and durably; they are moved away.
  Status Ingest(const std::vector<std::string>& files);
  Status Drop() const;

 private:
  std::shared_ptr<rocksdb::DB> database_;
  rocksdb::ColumnFamilyHandle* handle_;
  uint64_t generation_;
  std::atomic<uint64_t> ingestions_ = 0;
};

class CheckpointDatabase {
 public:
  // Damage to the files of individual partitions is not an error. DamageOf reports it.
  static Result<std::unique_ptr<CheckpointDatabase>> Open(const std::string& directory);
  static Result<std::unique_ptr<CheckpointDatabase>> OpenReadOnly(const std::string& directory);

  std::vector<PartitionId> Partitions();
  // Returns an error if a file of the partition is missing or has the wrong size.
  std::optional<Error> DamageOf(PartitionId partition);
  Status Drop(PartitionId partition);
  // Null if the partition has none.
  std::shared_ptr<CheckpointFamily> Find(PartitionId partition);
  // Adds the files to the partition's checkpoint.
  Status IngestInto(PartitionId partition, const std::vector<std::string>& files);
  // Replaces the partition's checkpoint by the files.
  Status Replace(PartitionId partition, const std::vector<std::string>& files);

  const rocksdb::Options& options() const { return options_; }

 private:
  CheckpointDatabase(std::string directory, rocksdb::Options options)
      : directory_(std::move(directory)), options_(std::move(options)) {}

  enum class Mode { kStrict, kLenient, kReadOnly };

  Status CheckCurrentFile() const;
  Status CheckSpace();
  Status OpenFamilies(Mode mode);
  void FindDamage();
  Result<std::shared_ptr<CheckpointFamily>> Create(PartitionId partition, uint64_t generation);

  std::string directory_;
  rocksdb::Options options_;
  std::shared_ptr<rocksdb::DB> database_;
  std::unique_ptr<rocksdb::ColumnFamilyHandle> default_family_;
  std::mutex mutex_;
  std::map<PartitionId, std::shared_ptr<CheckpointFamily>> families_;
  std::map<PartitionId, Error> damage_;
  std::map<PartitionId, uint64_t> unused_generations_;
};

}  // namespace storage
