// A file of which some sectors may be unreadable: what can be read is read, and the rest is zeros
// and remembered. For recovery, which loses no more than what is lost.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "storage/disk/file.h"

namespace storage {

// What a disk writes or refuses as a whole; on larger ones the neighbours are refused too.
inline constexpr uint64_t kSectorBytes = 512;

class TolerantFile : public File {
 public:
  explicit TolerantFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  // Never an error: what the disk refuses is tried again in small pieces, and those that it refuses
  // again are zeros.
  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override;
  // Whether something of [begin, end) was read in vain.
  bool IsUnreadable(uint64_t begin, uint64_t end) const;

  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    return file_->WriteAt(offset, bytes);
  }
  Status SyncData() override { return file_->SyncData(); }
  Result<uint64_t> Size() const override { return file_->Size(); }

 private:
  size_t ReadPiece(uint64_t offset, char* out, size_t size) const;

  std::unique_ptr<File> file_;
  mutable std::vector<uint64_t> unreadable_;  // Where pieces begin.
};

}  // namespace storage
