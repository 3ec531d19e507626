#include "storage/disk/temporary_file.h"

namespace storage {

// Freeing gigabytes at once would hold up the log's syncs for a second, so the file shrinks in
// steps. It is truncated by its path, which no longer exists if the file was renamed.
TemporaryFile::~TemporaryFile() {
  constexpr uint64_t kStepBytes = 8 << 20;
  if (!file_) return;
  for (uint64_t size = Size().value_or(0); size > kStepBytes; size -= kStepBytes) {
    if (!disk_.Truncate(path_, size - kStepBytes)) break;
    (void)file_->SyncData();  // A file system with a journal frees the blocks when it commits.
  }
  (void)disk_.Remove(path_);
}

Status TemporaryFile::WriteAt(uint64_t offset, std::string_view bytes) {
  if (!file_) {
    auto created = disk_.CreatePreallocated(path_, 0);
    if (!created) return std::unexpected(created.error());
    file_ = std::move(*created);
  }
  const Result<DiskSpace> space = disk_.Space(path_);
  if (space && space->capacity_bytes != 0 && space->available_bytes < spare_bytes_ + bytes.size())
    return std::unexpected(Error{Code::kNoSpace, "write " + path_ + ": the disk is nearly full"});
  return file_->WriteAt(offset, bytes);
}

Status TemporaryFile::SyncData() {
  if (!file_) return {};
  Status status = file_->SyncData();
  file_->DropCache();
  return status;
}

}  // namespace storage
