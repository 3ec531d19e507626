#include "storage/disk/tolerant_file.h"

#include <algorithm>
#include <cstring>

namespace storage {

Result<size_t> TolerantFile::ReadAt(uint64_t offset, char* out, size_t size) const {
  if (const Result<size_t> read = file_->ReadAt(offset, out, size)) return *read;
  size_t done = 0;
  while (done < size) {
    const size_t to_border = kSectorBytes - (offset + done) % kSectorBytes;
    const size_t wanted = std::min(size - done, to_border);
    const size_t count = ReadPiece(offset + done, out + done, wanted);
    done += count;
    if (count < wanted) break;
  }
  return done;
}

size_t TolerantFile::ReadPiece(uint64_t offset, char* out, size_t size) const {
  if (const Result<size_t> read = file_->ReadAt(offset, out, size)) return *read;
  const Result<uint64_t> file_bytes = file_->Size();
  if (file_bytes && offset >= *file_bytes) return 0;
  const size_t count = file_bytes ? std::min<uint64_t>(size, *file_bytes - offset) : size;
  std::memset(out, 0, count);
  const uint64_t begin = offset / kSectorBytes * kSectorBytes;
  if (std::find(unreadable_.begin(), unreadable_.end(), begin) == unreadable_.end()) {
    unreadable_.push_back(begin);
  }
  return count;
}

bool TolerantFile::IsUnreadable(uint64_t begin, uint64_t end) const {
  return std::any_of(unreadable_.begin(), unreadable_.end(),
                     [&](uint64_t piece) { return piece < end && begin < piece + kSectorBytes; });
}

}  // namespace storage
