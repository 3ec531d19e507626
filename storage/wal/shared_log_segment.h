// Names, creates and reads the segment files of a shared log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/file.h"
#include "storage/wal/shared_log_format.h"

namespace storage {

std::string SegmentPath(const std::string& directory, uint64_t number);
inline uint64_t TailSeed(std::string_view node_id, uint32_t shard) {
  return SegmentSeed(node_id, shard, 0);  // No segment has this number.
}
// The number in a file's name, or nothing if it is not a segment's name.
std::optional<uint64_t> SegmentNumber(std::string_view name);

// Creates the segment under a temporary name and renames it, so that a segment always has its
// header. This is slow and should run on a worker.
//
// The file is preallocated, and reads as zeros. `writes_zeros` also writes those zeros, so that
// later syncs need not update the file's metadata.
Result<std::unique_ptr<File>> CreateSegment(Disk& disk, const std::string& directory,
                                            uint64_t bytes, const SegmentHeader& header,
                                            bool writes_zeros);

Result<SegmentHeader> ReadSegmentHeader(const File& file);

// A read-ahead buffer for small, mostly sequential reads.
class FileWindow {
 public:
  // Reads nothing at or beyond `limit`.
  FileWindow(const File& file, uint64_t limit) : file_(file), limit_(limit) {}

  // At least `size` bytes from `offset` on, fewer only at the limit; valid until the next call.
  Result<std::string_view> At(uint64_t offset, size_t size);

 private:
  static constexpr size_t kPieceBytesMax = 256 << 10;

  const File& file_;
  uint64_t limit_;
  std::vector<char> buffer_;
  size_t piece_bytes_ = 16 << 10;  // Doubles as reading continues.
  uint64_t begin_ = 0;
  size_t size_ = 0;
};

}  // namespace storage
