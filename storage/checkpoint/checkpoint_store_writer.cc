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
  return tl::unexpected(Error{Code::kIo, std::string("failpoint ") + failpoint});
}

}  // namespace

SstCheckpointWriter::SstCheckpointWriter(CheckpointDatabase& database, PartitionId partition,
                                         CheckpointStore::Kind kind, std::string stem,
                                         uint64_t file_bytes, bool allows_chunks)
    : database_(database),
      partition_(partition),
      kind_(kind),
      stem_(std::move(stem)),
      rows_(database.options(), stem_, file_bytes),
      chunks_(database.options(), stem_ + "-chunks", file_bytes),
      chunked_rows_(chunks_, allows_chunks) {}

Status SstCheckpointWriter::Begin() {
  if (kind_ == CheckpointStore::Kind::kIncremental) base_ = database_.Find(partition_);
  if (!base_) return {};
  base_ingestions_ = base_->ingestions();
  return chunked_rows_.ReadBase(*base_);
}

Status SstCheckpointWriter::Put(const CheckpointRow& row) {
  if (row.value.size() > kCheckpointValueBytesMax) {
    state_ = State::kFailed;
    return tl::unexpected(Error{Code::kInvalid, "a key's value takes " +
                                                    std::to_string(row.value.size()) +
                                                    " bytes, and a checkpoint can hold " +
                                                    std::to_string(kCheckpointValueBytesMax)});
  }
  return Note(WriteRow(row, /*is_deleted=*/false));
}

Status SstCheckpointWriter::Delete(int database, uint64_t hash, std::string_view key) {
  return Note(WriteRow({hash, database, key, {}}, /*is_deleted=*/true));
}

Status SstCheckpointWriter::WriteRow(const CheckpointRow& row, bool is_deleted) {
  if (Status status = CheckWriting(); !status) return status;
  const Result<bool> is_chunked = chunked_rows_.Put(row);
  if (!is_chunked) return tl::unexpected(is_chunked.error());
  EncodeRowKey(key_, row.database, row.hash, row.key);
  if (is_deleted) return rows_.Delete(key_);
  return rows_.Put(key_, *is_chunked ? "" : row.value);
}

Status SstCheckpointWriter::DeleteDatabase(int database) {
  assert(state_ == State::kWriting);
  if (key_ >= FirstRowKey(database)) {
    return tl::unexpected(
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
                           UINT64_MAX, chunked_rows_.allows_chunks());
  if (Status status = fill(part); !status) return status;
  if (Status status = part.CloseFiles(); !status) return status;
  const std::lock_guard lock(parts_mutex_);
  rows_.Adopt(part.rows_);
  chunks_.Adopt(part.chunks_);
  return Note(chunked_rows_.Adopt(part.chunked_rows_));
}

Status SstCheckpointWriter::CloseFiles() {
  if (Status status = chunks_.Finish(); !status) return status;
  return rows_.Finish();
}

Status SstCheckpointWriter::CheckWriting() const {
  if (state_ == State::kFailed) {
    return tl::unexpected(Error{Code::kIo, stem_ + ": an earlier write failed"});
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
    return tl::unexpected(
        Error{Code::kInvalid, stem_ + ": the checkpoint that it adds to has been replaced"});
  }
  std::vector<std::string> paths = chunks_.paths();
  paths.insert(paths.end(), rows_.paths().begin(), rows_.paths().end());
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
