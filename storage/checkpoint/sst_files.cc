#include "storage/checkpoint/sst_files.h"

#include <unistd.h>

#include <algorithm>

#include "storage/checkpoint/checkpoint_store_codec.h"
#include "storage/checkpoint/checkpoint_store_database.h"
#include "storage/disk/file.h"

namespace storage {

SstFiles::~SstFiles() {
  file_.reset();
  // Ingested files remain here if RocksDB copied them. If unlink fails, the next start removes
  // them.
  for (const std::string& path : paths_) unlink(path.c_str());
}

Status SstFiles::Put(std::string_view key, std::string_view value) {
  if (Status status = MoveTo(key); !status) return status;
  constexpr uint64_t kStepBytes = 1 << 20;
  const uint64_t steps = bytes() / kStepBytes;
  if (Status status = Check(file_->Put(key, value)); !status) return status;
  if (bytes() / kStepBytes == steps) return {};
  // RocksDB's own writes would not fail on a tmpfs; see LimitMemoryDisks.
  const Result<DiskSpace> space = SystemDisk().Space(paths_.back());
  const bool is_full = space && space->capacity_bytes != 0 && space->free_bytes < kStepBytes;
  return is_full ? Check(rocksdb::Status::NoSpace()) : Status();
}

Status SstFiles::Delete(std::string_view key) {
  if (Status status = MoveTo(key); !status) return status;
  return Check(file_->Delete(key));
}

void SstFiles::DeleteRange(std::string from, std::string to) {
  deleted_ranges_.emplace_back(std::move(from), std::move(to));
}

Status SstFiles::Finish() {
  if (!file_ && deleted_ranges_.empty()) return {};
  if (!file_) {
    if (Status status = OpenFile(); !status) return status;
  }
  return CloseFile(kInfoKey);
}

void SstFiles::Adopt(SstFiles& finished) {
  for (std::string& path : std::exchange(finished.paths_, {})) paths_.push_back(std::move(path));
  closed_bytes_ += finished.closed_bytes_;
}

Status SstFiles::MoveTo(std::string_view key) {
  const bool is_ended = std::exchange(is_file_ended_, false);
  if (file_ && (is_ended || file_->FileSize() >= file_bytes_)) {
    if (Status status = CloseFile(key); !status) return status;
  }
  return file_ ? Status() : OpenFile();
}

Status SstFiles::OpenFile() {
  paths_.push_back(stem_ + "-" + std::to_string(paths_.size()) + ".sst");
  rocksdb::EnvOptions file_options;
  file_options.bytes_per_sync = options_.bytes_per_sync;  // Keeps the last sync short.
  file_options.strict_bytes_per_sync = options_.strict_bytes_per_sync;
  file_options.writable_file_max_buffer_size = 256 << 10;  // Many writers may be open at once.
  file_ = std::make_unique<rocksdb::SstFileWriter>(file_options, options_);
  return Check(file_->Open(paths_.back()));
}

// Closes the file, whose key range ends before `end`.
Status SstFiles::CloseFile(std::string_view end) {
  for (const auto& range : deleted_ranges_) {
    const std::string_view from = std::max<std::string_view>(begin_, range.first);
    const std::string_view to = std::min<std::string_view>(end, range.second);
    if (from >= to) continue;
    if (Status status = Check(file_->DeleteRange(from, to)); !status) return status;
  }
  rocksdb::ExternalSstFileInfo info;
  if (Status status = Check(file_->Finish(&info)); !status) return status;  // Syncs it.
  closed_bytes_ += info.file_size;
  file_.reset();
  begin_ = end;
  return {};
}

Status SstFiles::Check(const rocksdb::Status& status) const {
  if (status.ok()) return {};
  return std::unexpected(RocksError(status, paths_.back()));
}

}  // namespace storage
