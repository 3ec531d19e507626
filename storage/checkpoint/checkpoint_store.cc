#include "storage/checkpoint/checkpoint_store.h"

#include <rocksdb/iterator.h>

#include <atomic>
#include <filesystem>
#include <system_error>
#include <utility>

#include "storage/checkpoint/checkpoint_store_codec.h"
#include "storage/checkpoint/checkpoint_store_database.h"
#include "storage/checkpoint/checkpoint_store_writer.h"
#include "storage/checkpoint/chunked_rows.h"
#include "storage/disk/file.h"

namespace storage {
namespace {

constexpr size_t kReadaheadBytes = 256 << 10;

std::string_view ViewOf(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// One iterator sees one state of the family, info and rows alike, and keeps the files it needs.
class FamilyReader : public CheckpointReader {
 public:
  FamilyReader(std::shared_ptr<CheckpointFamily> family, PartitionId partition)
      : family_(std::move(family)), what_("checkpoint of partition " + std::to_string(partition)) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    options.verify_checksums = true;
    options.readahead_size = kReadaheadBytes;
    iterator_.reset(family_->database().NewIterator(options, family_->handle()));
  }

  Status Begin() {
    const rocksdb::Slice key(kInfoKey.data(), kInfoKey.size());
    iterator_->Seek(key);
    if (!iterator_->status().ok()) {
      return std::unexpected(RocksError(iterator_->status(), what_));
    }
    if (!iterator_->Valid() || iterator_->key() != key) {
      return std::unexpected(Error{Code::kNotFound, what_ + " is not there"});
    }
    Result<CheckpointInfo> info = DecodeCheckpointInfo(ViewOf(iterator_->value()));
    if (!info) return std::unexpected(Error{info.error().code, what_ + ": " + info.error().what});
    info_ = std::move(*info);
    // Seeking past the end frees the blocks. An export holds a reader for every partition.
    iterator_->Seek("\xff\xff");
    return {};
  }

  const CheckpointInfo& info() const override { return info_; }

  Result<std::optional<CheckpointRow>> Next() override {
    if (piece_.continues) return NextPiece();
    if (!std::exchange(started_, true)) {
      iterator_->Seek(FirstRowKey(0));
    } else if (!chunked_key_.empty()) {
      iterator_->Seek(std::exchange(chunked_key_, {}) + '\0');
    } else {
      iterator_->Next();
    }
    if (!iterator_->Valid()) {
      if (!iterator_->status().ok()) {
        return std::unexpected(RocksError(iterator_->status(), what_));
      }
      return std::unexpected(Error{Code::kCorrupt, what_ + " ends without its info"});
    }
    const std::string_view key = ViewOf(iterator_->key());
    if (key == kInfoKey || key.starts_with(kChunkListPrefix)) {
      started_ = false;  // A call after the end would restart the iteration.
      return std::optional<CheckpointRow>();
    }
    return FirstPiece();
  }

  Result<std::optional<std::string>> Find(int database, uint64_t hash,
                                          std::string_view key) override {
    std::string wanted;
    EncodeRowKey(wanted, database, hash, key);
    iterator_->Seek(wanted);
    if (!iterator_->status().ok()) return std::unexpected(RocksError(iterator_->status(), what_));
    std::optional<std::string> value;
    if (iterator_->Valid() && iterator_->key() == wanted) {
      value.emplace();
      for (auto row = FirstPiece();; row = NextPiece()) {
        if (!row) return std::unexpected(row.error());
        *value += piece_.value;
        if (!piece_.continues) break;
      }
      chunked_key_.clear();
    }
    iterator_->Seek("\xff\xff");
    return value;
  }

 private:
  // Begins the row at the iterator.
  Result<std::optional<CheckpointRow>> FirstPiece() {
    const std::string_view key = ViewOf(iterator_->key());
    const size_t size = iterator_->value().size();
    if (size == 0) chunked_key_ = key;
    const std::optional<CheckpointRow> row = DecodeRowKey(size == 0 ? chunked_key_ : key);
    if (!row) return std::unexpected(Error{Code::kCorrupt, what_ + " has a key that is no row's"});
    piece_ = *row;
    piece_.size = size;
    if (size != 0) return NextPiece();
    const Result<uint64_t> chunked_size = chunks_.Begin(*iterator_, piece_, what_);
    if (!chunked_size) return std::unexpected(chunked_size.error());
    piece_.size = *chunked_size;
    if (piece_.size == 0) return row;
    return NextPiece();
  }

  Result<std::optional<CheckpointRow>> NextPiece() {
    piece_.offset += piece_.value.size();
    piece_.continues = false;
    if (chunked_key_.empty()) {
      piece_.value = ViewOf(iterator_->value()).substr(piece_.offset, kCheckpointPieceBytes);
    } else {
      const Result<std::string_view> chunk = chunks_.Next(*iterator_, what_);
      if (!chunk) return std::unexpected(chunk.error());
      piece_.value = *chunk;
    }
    piece_.continues = piece_.offset + piece_.value.size() < piece_.size;
    return std::optional(piece_);
  }

  std::shared_ptr<CheckpointFamily> family_;
  std::string what_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
  CheckpointInfo info_;
  bool started_ = false;
  CheckpointRow piece_;      // The last one returned.
  std::string chunked_key_;  // Of the current row, if reading its chunks has moved the iterator.
  ChunkReader chunks_;
};

class RocksCheckpointStore : public CheckpointStore {
 public:
  RocksCheckpointStore(std::unique_ptr<CheckpointDatabase> database, std::string staging,
                       const Options& options)
      : database_(std::move(database)), staging_(std::move(staging)), options_(options) {}

  std::vector<PartitionId> Partitions() override { return database_->Partitions(); }

  Status DropPartition(PartitionId partition) override { return database_->Drop(partition); }

  Result<std::optional<CheckpointInfo>> Info(PartitionId partition) override {
    const Result<std::unique_ptr<CheckpointReader>> reader = NewReader(partition);
    if (reader) return std::optional((*reader)->info());
    if (reader.error().code == Code::kNotFound) return std::optional<CheckpointInfo>();
    return std::unexpected(reader.error());
  }

  Result<std::unique_ptr<CheckpointWriter>> NewWriter(PartitionId partition, Kind kind) override {
    const std::optional<Error> damage = database_->DamageOf(partition);
    if (damage && kind == Kind::kIncremental) return std::unexpected(*damage);
    const uint64_t number = next_writer_.fetch_add(1, std::memory_order_relaxed);
    std::string stem =
        staging_ + "/partition-" + std::to_string(partition) + "-" + std::to_string(number);
    auto writer = std::make_unique<SstCheckpointWriter>(*database_, partition, kind,
                                                        std::move(stem), options_);
    if (Status status = writer->Begin(); !status) return std::unexpected(status.error());
    return writer;
  }

  Result<std::unique_ptr<CheckpointReader>> NewReader(PartitionId partition) override {
    if (const std::optional<Error> damage = database_->DamageOf(partition)) {
      return std::unexpected(*damage);
    }
    std::shared_ptr<CheckpointFamily> family = database_->Find(partition);
    if (!family) {
      return std::unexpected(
          Error{Code::kNotFound, "partition " + std::to_string(partition) + " has no checkpoint"});
    }
    auto reader = std::make_unique<FamilyReader>(std::move(family), partition);
    if (Status status = reader->Begin(); !status) return std::unexpected(status.error());
    return reader;
  }

 private:
  std::unique_ptr<CheckpointDatabase> database_;
  std::string staging_;
  Options options_;
  std::atomic<uint64_t> next_writer_{0};
};

}  // namespace

Result<std::unique_ptr<CheckpointStore>> CheckpointStore::Open(const std::string& directory,
                                                               const Options& options) {
  Disk& disk = SystemDisk();
  // Next to the database, so that files can be moved into it.
  const std::string staging = directory + "/staging";
  if (Status status = disk.MakeDirectory(staging); !status) return std::unexpected(status.error());
  if (Status status = RemoveFiles(disk, staging); !status) return std::unexpected(status.error());

  Result<std::unique_ptr<CheckpointDatabase>> database = CheckpointDatabase::Open(directory);
  if (!database) return std::unexpected(database.error());
  return std::make_unique<RocksCheckpointStore>(std::move(*database), staging, options);
}

Result<std::unique_ptr<CheckpointStore>> CheckpointStore::OpenReadOnly(
    const std::string& directory) {
  Result<std::unique_ptr<CheckpointDatabase>> database =
      CheckpointDatabase::OpenReadOnly(directory);
  if (!database) return std::unexpected(database.error());
  return std::make_unique<RocksCheckpointStore>(std::move(*database), "",
                                                Options{.memory = base::kUnlimitedMemory});
}

Result<CheckpointStore::Opened> CheckpointStore::OpenOrReplace(const std::string& directory,
                                                               const Options& options) {
  Opened opened;
  Result<std::unique_ptr<CheckpointStore>> store = Open(directory, options);
  if (!store && store.error().code == Code::kCorrupt) {
    opened.replaced = store.error();
    const std::string aside = directory + ".damaged";
    std::error_code error;
    std::filesystem::remove_all(aside, error);
    Disk& disk = SystemDisk();
    if (Status status = disk.Rename(directory, aside); !status) {
      return std::unexpected(status.error());
    }
    store = Open(directory, options);
  }
  if (!store) return std::unexpected(store.error());
  opened.store = std::move(*store);
  return opened;
}

}  // namespace storage
