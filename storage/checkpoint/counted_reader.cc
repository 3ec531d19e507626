#include "storage/checkpoint/counted_reader.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/keyspace/database_numbers.h"

namespace storage {
namespace {

class CountedReader final : public CheckpointReader {
 public:
  CountedReader(std::unique_ptr<CheckpointReader> rows, PartitionId partition)
      : rows_(std::move(rows)), partition_(partition) {}

  const CheckpointInfo& info() const override { return rows_->info(); }
  Result<std::optional<std::string>> Find(int database, uint64_t hash,
                                          std::string_view key) override {
    return rows_->Find(database, hash, key);
  }

  Result<std::optional<CheckpointRow>> Next() override {
    Result<std::optional<CheckpointRow>> next = rows_->Next();
    if (!next) return next;
    if (const std::optional<CheckpointRow>& row = *next) {
      keys_ += row->database != kLedgerDatabase && !row->continues ? 1 : 0;
      return next;
    }
    const uint64_t keys = std::exchange(keys_, 0);  // A further call starts again.
    if (keys == info().keys) return next;
    const std::string what = "checkpoint of partition " + std::to_string(partition_) + " has " +
                             std::to_string(keys) + " keys, not " + std::to_string(info().keys);
    return std::unexpected(Error{Code::kCorrupt, what});
  }

 private:
  const std::unique_ptr<CheckpointReader> rows_;
  const PartitionId partition_;
  uint64_t keys_ = 0;
};

}  // namespace

std::unique_ptr<CheckpointReader> CountRows(std::unique_ptr<CheckpointReader> rows,
                                            PartitionId partition) {
  return std::make_unique<CountedReader>(std::move(rows), partition);
}

Result<std::unique_ptr<CheckpointReader>> NewCountedReader(CheckpointStore& store,
                                                           PartitionId partition) {
  Result<std::unique_ptr<CheckpointReader>> rows = store.NewReader(partition);
  if (!rows) return rows;
  return CountRows(std::move(*rows), partition);
}

}  // namespace storage
