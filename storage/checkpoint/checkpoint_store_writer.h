// Writes one checkpoint's rows into SST files in the staging directory.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/checkpoint/checkpoint_store_database.h"
#include "storage/checkpoint/chunked_rows.h"
#include "storage/checkpoint/sst_files.h"

namespace storage {

class SstCheckpointWriter : public CheckpointWriter {
 public:
  // `stem` is the path that the files' names begin with.
  SstCheckpointWriter(CheckpointDatabase& database, PartitionId partition,
                      CheckpointStore::Kind kind, std::string stem,
                      const CheckpointStore::Options& options);

  Status Begin();  // Call it first.
  Status Put(const CheckpointRow& row) override;
  Status Delete(int database, uint64_t hash, std::string_view key) override;
  Status DeleteDatabase(int database) override;
  uint64_t bytes() const override {
    return rows_.bytes() + chunks_.bytes() + late_deletions_.bytes();
  }
  Status WritePart(Fill fill) override;
  Status Finish(const CheckpointInfo& info) override;
  Status Ingest() override;

 private:
  enum class State { kWriting, kFinished, kIngested, kFailed };

  Status MoveTo(const CheckpointRow& row);
  Status WritePiece(CheckpointRow row);
  Status CheckWholeFits(size_t size) const;
  Status CloseFiles();
  Status CheckWriting() const;
  Status Note(Status status);  // Remembers a failure.
  bool HasBaseChanged() const;

  CheckpointDatabase& database_;
  const PartitionId partition_;
  const CheckpointStore::Kind kind_;
  const std::string stem_;
  const CheckpointStore::Options options_;
  State state_ = State::kWriting;
  std::atomic<size_t> parts_ = 0;
  std::mutex parts_mutex_;  // Guards rows_, chunks_ and chunked_rows_ in WritePart.

  // The checkpoint that an incremental one adds to, if there is any.
  std::shared_ptr<CheckpointFamily> base_;
  uint64_t base_ingestions_ = 0;

  SstFiles rows_;  // With the lists of chunks and the info.
  SstFiles chunks_;
  SstFiles late_deletions_;
  ChunkedRowWriter chunked_rows_;
  std::string key_;           // The last row key written.
  uint64_t next_offset_ = 0;  // In that row's value, or 0 if it is complete.
  std::string begun_;         // That value, until it is known to become chunks.
  bool deletes_database_ = false;
};

}  // namespace storage
