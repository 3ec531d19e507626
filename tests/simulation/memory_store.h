// A checkpoint store in memory. Ingested checkpoints survive the crash of a simulated node.
#pragma once

#include <cassert>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/checkpoint/compressed_rows.h"
#include "storage/keyspace/database_numbers.h"
#include "tests/simulation/uncounted.h"

namespace sim {

class MemoryStore final : public storage::CheckpointStore {
 public:
  using Key = std::tuple<int, uint64_t, std::string>;  // Database, hash, key.
  struct StoredOrder {
    bool operator()(const Key& one, const Key& other) const {
      if (std::get<0>(one) == std::get<0>(other)) return one < other;
      return storage::StoredNumberOf(std::get<0>(one)) <
             storage::StoredNumberOf(std::get<0>(other));
    }
  };
  using Rows = std::map<Key, std::string, StoredOrder>;
  struct Image {
    storage::CheckpointInfo info;
    Rows rows;
  };

  // Injects an error into an operation ("open", "put", "finish", "ingest", "read").
  std::function<storage::Status(std::string_view operation)> fault;

  const Image* Find(storage::PartitionId partition) const {
    const auto found = images_.find(partition);
    return found == images_.end() ? nullptr : &found->second;
  }
  // A reader then finds fewer keys than the checkpoint should have.
  void Damage(storage::PartitionId partition) { ++images_.at(partition).info.keys; }
  size_t ingested() const { return ingested_; }
  uint64_t bytes_written() const { return bytes_written_; }

  storage::Result<std::optional<storage::CheckpointInfo>> Info(
      storage::PartitionId partition) override {
    const Image* image = Find(partition);
    if (image == nullptr) return std::optional<storage::CheckpointInfo>();
    return std::optional(image->info);
  }

  storage::Result<std::unique_ptr<storage::CheckpointWriter>> NewWriter(
      storage::PartitionId partition, Kind kind) override {
    const Uncounted uncounted;
    if (auto status = Check("open"); !status) return std::unexpected(status.error());
    Image start;
    if (const Image* image = Find(partition); image != nullptr && kind == Kind::kIncremental) {
      start = *image;
    }
    return std::make_unique<Writer>(*this, partition, std::move(start));
  }

  storage::Result<std::unique_ptr<storage::CheckpointReader>> NewReader(
      storage::PartitionId partition) override {
    const Uncounted uncounted;
    const Image* image = Find(partition);
    if (image == nullptr) {
      return std::unexpected(storage::Error{storage::Code::kNotFound, "no checkpoint"});
    }
    return std::make_unique<Reader>(*this, *image);
  }

  std::vector<storage::PartitionId> Partitions() override {
    std::vector<storage::PartitionId> partitions;
    for (const auto& [partition, image] : images_) partitions.push_back(partition);
    return partitions;
  }
  storage::Status DropPartition(storage::PartitionId partition) override {
    images_.erase(partition);
    return {};
  }

 private:
  static constexpr size_t kPieceBytes = 20'000;  // Small, so that more tests meet pieces.

  class Writer final : public storage::CheckpointWriter {
   public:
    Writer(MemoryStore& store, storage::PartitionId partition, Image start)
        : store_(store), partition_(partition), image_(std::move(start)) {}

    storage::Status Put(const storage::CheckpointRow& row) override {
      const Uncounted uncounted;
      if (auto status = store_.Check("put"); !status) return status;
      std::string& value = image_.rows[{row.database, row.hash, std::string(row.key)}];
      if (row.offset == 0) value.clear();
      assert(row.offset == value.size());
      value += row.value;
      bytes_ += row.key.size() + row.value.size();
      store_.bytes_written_ += row.key.size() + row.value.size();
      return {};
    }
    storage::Status Delete(int database, uint64_t hash, std::string_view key) override {
      image_.rows.erase({database, hash, std::string(key)});
      return {};
    }
    storage::Status DeleteDatabase(int database) override {
      std::erase_if(image_.rows,
                    [&](const auto& row) { return std::get<0>(row.first) == database; });
      return {};
    }
    uint64_t bytes() const override { return bytes_; }
    storage::Status WritePart(Fill fill) override { return fill(*this); }
    storage::Status Finish(const storage::CheckpointInfo& info) override {
      if (auto status = store_.Check("finish"); !status) return status;
      image_.info = info;
      for (storage::StoredDictionary& each : image_.info.dictionaries)  // A disk shares no memory.
        each = *storage::StoredDictionary::Decode(each.prefix, each.Encode());
      return {};
    }
    storage::Status Ingest() override {
      if (auto status = store_.Check("ingest"); !status) return status;
      store_.images_[partition_] = std::move(image_);
      ++store_.ingested_;
      return {};
    }

   private:
    MemoryStore& store_;
    const storage::PartitionId partition_;
    Image image_;
    uint64_t bytes_ = 0;
  };

  class Reader final : public storage::CheckpointReader {
   public:
    Reader(MemoryStore& store, Image image)
        : store_(store), image_(std::move(image)), next_(image_.rows.begin()) {}
    const storage::CheckpointInfo& info() const override { return image_.info; }
    storage::Result<std::optional<std::string>> Find(int database, uint64_t hash,
                                                     std::string_view key) override {
      const auto found = image_.rows.find({database, hash, std::string(key)});
      return found == image_.rows.end() ? std::nullopt : std::optional(found->second);
    }
    storage::Result<std::optional<storage::CheckpointRow>> Next() override {
      if (auto status = store_.Check("read"); !status) return std::unexpected(status.error());
      if (next_ == image_.rows.end()) return std::optional<storage::CheckpointRow>();
      const auto& [key, value] = *next_;
      const size_t piece_bytes = value.starts_with(storage::kCompressedMark)
                                     ? storage::kCheckpointPieceBytes
                                     : kPieceBytes;
      const std::string_view piece = std::string_view(value).substr(offset_, piece_bytes);
      const storage::CheckpointRow row{.hash = std::get<1>(key),
                                       .database = std::get<0>(key),
                                       .key = std::get<2>(key),
                                       .value = piece,
                                       .offset = offset_,
                                       .continues = offset_ + piece.size() < value.size(),
                                       .size = value.size()};
      offset_ = row.continues ? offset_ + piece.size() : 0;
      if (!row.continues) ++next_;
      return std::optional(row);
    }

   private:
    MemoryStore& store_;
    const Image image_;
    Rows::const_iterator next_;
    size_t offset_ = 0;
  };

  storage::Status Check(std::string_view operation) const {
    return fault ? fault(operation) : storage::Status();
  }

  std::map<storage::PartitionId, Image> images_;
  size_t ingested_ = 0;
  uint64_t bytes_written_ = 0;
};

}  // namespace sim
