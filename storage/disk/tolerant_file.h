// A file with possibly unreadable sectors, which read as zeros and are recorded. Recovery uses it
// to salvage all readable data.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "storage/disk/file.h"

namespace storage {

// The unit that a disk writes or fails atomically. With larger sectors, neighbours fail too.
inline constexpr uint64_t kSectorBytes = 512;

class TolerantFile : public File {
 public:
  explicit TolerantFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  // Never fails. A failed read is retried in small pieces, and pieces that fail again read as
  // zeros.
  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override;
  // Returns true if a read failed within [begin, end).
  bool IsUnreadable(uint64_t begin, uint64_t end) const;

  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    return file_->WriteAt(offset, bytes);
  }
  Status SyncData() override { return file_->SyncData(); }
  Result<uint64_t> Size() const override { return file_->Size(); }

 private:
  size_t ReadPiece(uint64_t offset, char* out, size_t size) const;

  std::unique_ptr<File> file_;
  mutable std::vector<uint64_t> unreadable_;  // The offsets of the failed pieces.
};

}  // namespace storage
