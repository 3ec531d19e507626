// Files and checkpoints in memory, for the unit tests and the fuzzers.
#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/transfer/redis/rdb_export.h"
#include "server/transfer/redis/redis_data.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/value_codec.h"

namespace server {

struct MemoryFile : storage::File {
  explicit MemoryFile(std::string_view contents = "") : bytes(contents) {}

  storage::Status WriteAt(uint64_t offset, std::string_view written) override {
    if (offset + written.size() > fails_beyond) {
      return std::unexpected(storage::Error{storage::Code::kNoSpace, "full"});
    }
    bytes.replace(offset, written.size(), written);
    unsynced += written.size();
    unsynced_max = std::max(unsynced_max, unsynced);
    return {};
  }
  storage::Status SyncData() override {
    unsynced = 0;
    return {};
  }
  storage::Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    if (offset + size > fails_beyond)
      return std::unexpected(storage::Error{storage::Code::kIo, "unreadable"});
    read_max = std::max(read_max, size);
    return bytes.copy(out, size, offset);
  }
  storage::Result<uint64_t> Size() const override { return bytes.size(); }

  std::string bytes;
  size_t fails_beyond = SIZE_MAX;
  size_t unsynced = 0;
  size_t unsynced_max = 0;
  mutable size_t read_max = 0;
};

// Presents one of `parts` shares of a keyspace as a checkpoint, with values cut into pieces.
class KeyspaceRows : public storage::CheckpointReader {
 public:
  KeyspaceRows(const storage::Keyspace& keyspace, size_t part, size_t parts,
               size_t piece_bytes = SIZE_MAX)
      : piece_bytes_(piece_bytes) {
    for (const int i : keyspace.databases_in_use()) {
      keyspace.database(i).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
        if (keyspace.Hash(item.key()).hash % parts == part) items_.emplace_back(i, &item.loaded());
      });
    }
  }
  const storage::CheckpointInfo& info() const override { return info_; }
  storage::Result<std::optional<storage::CheckpointRow>> Next() override {
    row_.offset += row_.value.size();
    if (!row_.continues) {
      if (next_ == items_.size()) return std::optional<storage::CheckpointRow>();
      const auto [database, item] = items_[next_++];
      value_.clear();
      storage::EncodeValue(*item, value_);
      row_ = {.database = database, .key = item->key(), .value = {}, .size = value_.size()};
    }
    row_.value = std::string_view(value_).substr(row_.offset, piece_bytes_);
    row_.continues = row_.offset + row_.value.size() < row_.size;
    return std::optional(row_);
  }

 private:
  const size_t piece_bytes_;
  storage::CheckpointRow row_;
  storage::CheckpointInfo info_;
  std::vector<std::pair<int, const storage::Item*>> items_;
  size_t next_ = 0;
  std::string value_;
};

inline storage::Result<uint64_t> ExportKeyspace(
    const storage::Keyspace& keyspace, MemoryFile& file,
    const ExportOptions& options = {.memory = base::kUnlimitedMemory}, size_t parts = 1,
    size_t piece_bytes = SIZE_MAX) {
  CheckpointReaders readers;
  for (size_t i = 0; i < parts; ++i)
    readers.push_back(std::make_unique<KeyspaceRows>(keyspace, i, parts, piece_bytes));
  ExportProgress progress;
  return ExportRdb(std::move(readers), options, file, progress);
}

inline storage::Result<RedisData> LoadBytes(std::string_view bytes,
                                            const LoadOptions& options = {
                                                .memory = base::kUnlimitedMemory}) {
  LoadProgress progress;
  return LoadRdb(MemoryFile(bytes), options, progress);
}

// Whether all keys get through a checkpoint's encoding and an RDB file.
inline bool SurvivesExport(const RedisData& data) {
  return std::ranges::all_of(std::array<size_t, 2>{SIZE_MAX, 13}, [&](size_t piece_bytes) {
    MemoryFile file;
    if (!ExportKeyspace(*data.keyspace, file,
                        {.libraries = data.libraries, .memory = base::kUnlimitedMemory}, 1,
                        piece_bytes))
      return false;
    const auto again = LoadBytes(file.bytes);
    return again && again->keyspace->size() == data.keyspace->size() &&
           again->libraries == data.libraries;
  });
}

inline std::string AsResp(const std::vector<std::string>& args) {
  std::string bytes = "*" + std::to_string(args.size()) + "\r\n";
  for (const std::string& arg : args)
    bytes += "$" + std::to_string(arg.size()) + "\r\n" + arg + "\r\n";
  return bytes;
}

}  // namespace server
