// A file that is created by its first write, and removed at the end unless it was renamed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "storage/disk/file.h"

namespace storage {

// A start removes the files of the data directory whose names begin with this.
inline constexpr std::string_view kTemporaryPrefix = "unfinished-rdb-";

class TemporaryFile final : public File {
 public:
  // A write fails with kNoSpace if it would leave less than `spare_bytes` of the disk free.
  TemporaryFile(std::string path, uint64_t spare_bytes)
      : path_(std::move(path)), spare_bytes_(spare_bytes) {}
  ~TemporaryFile() override;

  Status WriteAt(uint64_t offset, std::string_view bytes) override;
  // Also drops the file from the page cache, which counts towards a container's memory.
  Status SyncData() override;
  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    return file_ ? file_->ReadAt(offset, out, size) : Result<size_t>(0);
  }
  Result<uint64_t> Size() const override { return file_ ? file_->Size() : Result<uint64_t>(0); }

  // Replaces `path` atomically, and syncs its directory. Sync the file first.
  Status RenameTo(const std::string& path) { return disk_.Rename(path_, path); }

 private:
  Disk& disk_ = SystemDisk();
  const std::string path_;
  const uint64_t spare_bytes_;
  std::unique_ptr<File> file_;
};

}  // namespace storage
