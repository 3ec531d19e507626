#include "storage/checkpoint/checkpoint_store_writer.h"

#include <rocksdb/experimental.h>

#include <cassert>
#include <utility>
#include <vector>

#include "storage/checkpoint/checkpoint_store_codec.h"
#include "storage/disk/failpoint.h"

namespace storage {
namespace {

Status FailedAt(const char* failpoint) {
  return std::unexpected(Error{Code::kIo, std::string("failpoint ") + failpoint});
}

Status MissingPiece() {
  return std::unexpected(Error{Code::kInvalid, "a checkpoint lacks a piece of a value"});
}

// Clients cannot create a key that fails this, but it may stem from a larger node or from Redis.
bool MayWriteKey(std::string_view key, base::BudgetRef memory) {
  constexpr size_t kCopies = 45;  // The most that was measured, with a compaction.
  return key.size() <= base::kUnreservedBytes ||
         base::MayAllocate(memory, base::MemoryUse::kReplica, kCopies * key.size());
}

}  // namespace

SstCheckpointWriter::SstCheckpointWriter(CheckpointDatabase& database, PartitionId partition,
                                         CheckpointStore::Kind kind, std::string stem,
                                         const CheckpointStore::Options& options)
    : database_(database),
      partition_(partition),
      kind_(kind),
      stem_(std::move(stem)),
      options_(options),
      rows_(database.options(), stem_, options.file_bytes),
      chunks_(database.options(), stem_ + "-chunks", options.file_bytes),
      late_deletions_(database.options(), stem_ + "-deleted", options.file_bytes),
      chunked_rows_(chunks_, late_deletions_) {}

Status SstCheckpointWriter::Begin() {
  if (kind_ == CheckpointStore::Kind::kIncremental) base_ = database_.Find(partition_);
  if (!base_) return {};
  base_ingestions_ = base_->ingestions();
  return chunked_rows_.ReadBase(*base_);
}

Status SstCheckpointWriter::Put(const CheckpointRow& row) {
  if (row.offset == 0 && !MayWriteKey(row.key, options_.memory)) {
    return Note(
        std::unexpected(Error{Code::kNoMemory, "the server lacks the memory to store a key of " +
                                                   std::to_string(row.key.size()) + " bytes"}));
  }
  if (Status status = MoveTo(row); !status) return Note(status);
  return Note(WritePiece(row));
}

Status SstCheckpointWriter::Delete(int database, uint64_t hash, std::string_view key) {
  const CheckpointRow row{hash, database, key, {}};
  Status status = MoveTo(row);
  if (status) status = chunked_rows_.Drop(row);
  return Note(status ? rows_.Delete(key_) : status);
}

Status SstCheckpointWriter::MoveTo(const CheckpointRow& row) {
  if (Status status = CheckWriting(); !status) return status;
  if (row.offset != next_offset_) return MissingPiece();
  next_offset_ = row.continues ? row.offset + row.value.size() : 0;
  if (row.offset == 0) EncodeRowKey(key_, row.database, row.hash, row.key);
  return {};
}

Status SstCheckpointWriter::WritePiece(CheckpointRow row) {
  const size_t size = row.offset + row.value.size();
  const bool is_large = size >= kChunkedValueBytesMin;
  const bool is_chunked = chunked_rows_.in_value() || (is_large && chunked_rows_.MayChunk(row));
  if (is_large && !is_chunked) {
    if (Status status = CheckWholeFits(size); !status) return status;
  }
  if (row.continues && !is_chunked) {
    begun_ += row.value;
    return {};
  }
  std::string joined;
  if (!begun_.empty()) {
    joined.swap(begun_);
    row.value = joined.append(row.value);
  }
  Status status = is_chunked ? chunked_rows_.Put(row) : chunked_rows_.Drop(row);
  if (!status || row.continues) return status;
  return rows_.Put(key_, is_chunked ? "" : row.value);
}

Status SstCheckpointWriter::CheckWholeFits(size_t size) const {
  // RocksDB keeps the size of a value in 32 bits, and advises against more than this.
  constexpr uint64_t kWholeBytesMax = uint64_t{3} << 30;
  constexpr size_t kCopies = 3;  // RocksDB's block, which it reallocates, and the compressed one.
  if (size <= kWholeBytesMax &&
      base::MayAllocate(options_.memory, base::MemoryUse::kUpkeep, kCopies * size))
    return {};
  return std::unexpected(
      Error{Code::kInvalid, "a value of at least " + std::to_string(size) +
                                " bytes is too large to be stored whole, and it cannot be cut "
                                "because another large key has the same hash"});
}

Status SstCheckpointWriter::DeleteDatabase(int database) {
  assert(state_ == State::kWriting);
  if (key_ >= FirstRowKey(database)) {
    return std::unexpected(
        Error{Code::kInvalid, stem_ + ": a database is deleted before its rows are written"});
  }
  // A full checkpoint has no earlier rows, and the ranges of its parts would overlap.
  if (kind_ == CheckpointStore::Kind::kFull) return {};
  rows_.DeleteRange(FirstRowKey(database), RowKeysEnd(database));
  chunked_rows_.DeleteDatabase(database);
  deletes_database_ = true;
  return {};
}

Status SstCheckpointWriter::WritePart(Fill fill) {
  assert(kind_ == CheckpointStore::Kind::kFull);
  SstCheckpointWriter part(database_, partition_, kind_, stem_ + "-part" + std::to_string(parts_++),
                           options_);
  if (Status status = fill(part); !status) return status;
  if (Status status = part.CloseFiles(); !status) return status;
  const std::lock_guard lock(parts_mutex_);
  rows_.Adopt(part.rows_);
  chunks_.Adopt(part.chunks_);
  return Note(chunked_rows_.Adopt(part.chunked_rows_));
}

Status SstCheckpointWriter::CloseFiles() {
  if (next_offset_ != 0) return MissingPiece();
  if (Status status = late_deletions_.Finish(); !status) return status;
  if (Status status = chunks_.Finish(); !status) return status;
  return rows_.Finish();
}

Status SstCheckpointWriter::CheckWriting() const {
  if (state_ == State::kFailed) {
    return std::unexpected(Error{Code::kIo, stem_ + ": an earlier write failed"});
  }
  assert(state_ == State::kWriting);
  return {};
}

Status SstCheckpointWriter::Note(Status status) {
  if (!status) state_ = State::kFailed;
  return status;
}

Status SstCheckpointWriter::Finish(const CheckpointInfo& info) {
  if (Failpoint("checkpoint.before_finish")) return FailedAt("checkpoint.before_finish");
  Status status = CheckWriting();
  if (status) status = chunked_rows_.WriteLists(rows_);
  if (status) status = rows_.Put(kInfoKey, EncodeCheckpointInfo(info, chunked_rows_.has_chunks()));
  if (status) status = CloseFiles();
  if (!status) return Note(status);
  state_ = State::kFinished;
  if (Failpoint("checkpoint.after_finish")) return FailedAt("checkpoint.after_finish");
  return {};
}

// The lists name chunks of the base, which another checkpoint may have deleted.
bool SstCheckpointWriter::HasBaseChanged() const {
  if (kind_ == CheckpointStore::Kind::kFull) return false;
  return database_.Find(partition_) != base_ || (base_ && base_->ingestions() != base_ingestions_);
}

Status SstCheckpointWriter::Ingest() {
  assert(state_ == State::kFinished);
  if (Failpoint("checkpoint.before_ingest")) return FailedAt("checkpoint.before_ingest");
  if (HasBaseChanged()) {
    return std::unexpected(
        Error{Code::kInvalid, stem_ + ": the checkpoint that it adds to has been replaced"});
  }
  std::vector<std::string> paths = chunks_.paths();
  for (const SstFiles* files : {&late_deletions_, &rows_})
    paths.insert(paths.end(), files->paths().begin(), files->paths().end());
  const Status status = kind_ == CheckpointStore::Kind::kFull
                            ? database_.Replace(partition_, paths)
                            : database_.IngestInto(partition_, paths);
  if (!status) return status;
  state_ = State::kIngested;
  if (deletes_database_ && base_) {
    // Without a compaction, deleted rows would stay on disk until other writes cause one.
    rocksdb::experimental::SuggestCompactRange(&base_->database(), base_->handle(), nullptr,
                                               nullptr);
  }
  if (Failpoint("checkpoint.after_ingest")) return FailedAt("checkpoint.after_ingest");
  return {};
}

}  // namespace storage
