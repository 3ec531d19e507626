// The newest checkpoint of each partition, in one RocksDB with one column family per partition.
// RocksDB's own log and memtables are not used: a checkpoint is a set of SST files, ingested
// atomically, so a crash leaves the old one or the new one.
//
// Keys are stored in the order of the keyspace's iteration (by hash, then key), so that writing and
// loading are sequential, for RocksDB and for the table.
//
// Threads: the store may be used from any thread; a writer or reader by one at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "base/memory_budget.h"
#include "raft/core/types.h"
#include "storage/result.h"
#include "storage/tier/stored_dictionary.h"
#include "storage/wal/shared_log.h"

namespace storage {

class TieredStore;

struct CheckpointInfo {
  raft::SnapshotInfo snapshot;
  uint64_t hash_seed = 0;
  uint64_t keys = 0;                       // In all databases.
  std::string master_position = {};        // See Keyspace.
  std::vector<uint32_t> value_files = {};  // See TieredStore.
  // It has values that are unreadable or in blocks.
  bool has_newer_rows = false;
  StoredDictionaries dictionaries = {};  // Those of its compressed rows, and perhaps more.
};

// A reader returns a larger value in pieces of at most this size. It may also cut one of this size.
inline constexpr size_t kCheckpointPieceBytes = 1 << 20;

// A key as a checkpoint holds it: `value` is opaque here (value_codec.h writes it).
//
// A large value is written and read as consecutive rows with the same key, each with a piece of the
// value. The pieces may break anywhere.
struct CheckpointRow {
  uint64_t hash = 0;
  int database = 0;
  std::string_view key;
  std::string_view value;
  uint64_t offset = 0;     // Of this piece in the value.
  bool continues = false;  // The next row has the value's next piece.
  uint64_t size = 0;       // Of the whole value, unless is_whole(). A writer does not need it.

  bool is_whole() const { return offset == 0 && !continues; }
};

// Collects one checkpoint in SST files beside the database. Rows (put or deleted) come in strictly
// rising order of (StoredNumberOf(database), hash, key); anything else is refused.
class CheckpointWriter {
 public:
  virtual ~CheckpointWriter() = default;
  virtual Status Put(const CheckpointRow& row) = 0;
  virtual Status Delete(int database, uint64_t hash, std::string_view key) = 0;
  // Deletes the database's rows of earlier checkpoints, but none of this one. Call it before
  // writing rows of this or any later database.
  virtual Status DeleteDatabase(int database) = 0;
  virtual uint64_t bytes() const = 0;
  // For a full checkpoint, instead of Put: `fill` writes a range of rows to files of their own.
  // Several threads may call it at once, for ranges that do not overlap.
  using Fill = base::FunctionRef<Status(CheckpointWriter& part)>;
  virtual Status WritePart(Fill /*fill*/) {
    return std::unexpected(Error{Code::kInvalid, "this store writes no parts"});
  }
  // Closes and syncs the files. Nothing is visible yet.
  virtual Status Finish(const CheckpointInfo& info) = 0;
  // Makes the checkpoint the current one, atomically and durably. Call it after Finish, once the
  // checkpoint's index is committed.
  virtual Status Ingest() = 0;
  // Destroying a writer that was not ingested removes its files.
};

// A consistent view of one checkpoint, in stored order. Later checkpoints do not change it.
class CheckpointReader {
 public:
  virtual ~CheckpointReader() = default;
  virtual const CheckpointInfo& info() const = 0;
  // The next row, viewing memory of the reader until the next call; nullopt at the end.
  virtual Result<std::optional<CheckpointRow>> Next() = 0;
  // Returns the whole value of one row, or nullopt if there is none. Call it before Next.
  virtual Result<std::optional<std::string>> Find(int /*database*/, uint64_t /*hash*/,
                                                  std::string_view /*key*/) {
    return std::unexpected(Error{Code::kInvalid, "this checkpoint is read only in order"});
  }
};

class CheckpointStore {
 public:
  enum class Kind {
    kIncremental,  // Adds to the current checkpoint.
    kFull,         // Replaces the current checkpoint (a snapshot was received).
  };

  struct Options {
    uint64_t file_bytes = 64 << 20;  // The approximate size of a checkpoint file.
    base::BudgetRef memory;          // For a large value that cannot be stored as chunks.
  };

  // Opens or creates `<directory>`; removes files of checkpoints that were never ingested.
  static Result<std::unique_ptr<CheckpointStore>> Open(const std::string& directory,
                                                       const Options& options);
  static Result<std::unique_ptr<CheckpointStore>> Open(const std::string& directory) {
    return Open(directory, {.memory = base::kUnlimitedMemory});
  }
  // Like Open, but a database that is damaged as a whole (kCorrupt) is renamed to
  // `<directory>.damaged`, replacing any earlier one, and a new database is created. No partition
  // has a checkpoint then. A partition whose log depends on one is lost and recovers from its
  // peers.
  struct Opened {
    std::unique_ptr<CheckpointStore> store;
    std::optional<Error> replaced;  // The reason why the old database was replaced.
  };
  static Result<Opened> OpenOrReplace(const std::string& directory, const Options& options);
  // Opens the store for inspection, even while another process uses it. Only reads work.
  static Result<std::unique_ptr<CheckpointStore>> OpenReadOnly(const std::string& directory);
  virtual ~CheckpointStore() = default;

  // Returns the partitions that have a checkpoint, damaged or not, in ascending order.
  virtual std::vector<PartitionId> Partitions() = 0;
  // Forgets the partition's checkpoint, whatever state it is in; durable when it returns.
  virtual Status DropPartition(PartitionId partition) = 0;

  // kCorrupt from any of these, or from a reader's Next, concerns this partition's checkpoint only:
  // every byte is checked when it is read. A full checkpoint or DropPartition heals it.
  virtual Result<std::optional<CheckpointInfo>> Info(PartitionId partition) = 0;
  virtual Result<std::unique_ptr<CheckpointWriter>> NewWriter(PartitionId partition, Kind kind) = 0;
  virtual Result<std::unique_ptr<CheckpointReader>> NewReader(
      PartitionId partition) = 0;  // kNotFound if none.

  virtual TieredStore* tiered() { return nullptr; }  // Null: values cannot leave memory.
};

}  // namespace storage
