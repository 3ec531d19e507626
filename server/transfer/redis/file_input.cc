#include "server/transfer/redis/file_input.h"

#include <algorithm>
#include <cstring>

#include "storage/disk/failpoint.h"
#include "storage/rdb/crc64.h"

namespace server {

FileInput::FileInput(const storage::File& file, LoadProgress& progress)
    : file_(file), progress_(progress) {
  const storage::Result<uint64_t> size = file.Size();
  if (!size) error_ = size.error();
  size_ = size.value_or(0);
}

uint64_t FileInput::Checksum() const {
  return storage::rdb::Crc64({buffer_.get(), filled_ - reader_.rest().size()}, checksum_);
}

std::string FileInput::Peek() {
  char bytes[16];
  const storage::Result<size_t> read = file_.ReadAt(offset(), bytes, sizeof(bytes));
  if (!read) error_ = read.error();
  return {bytes, read.value_or(0)};
}

bool FileInput::Has(size_t unread, uint64_t size) {
  truncated_ = size > BytesLeft(unread);
  return !truncated_;
}

std::string_view FileInput::Refill(size_t unread, uint64_t size) {
  constexpr uint64_t kBufferBytes = 256 << 10;  // It fits into a core's cache.
  if (storage::Failpoint("import.read")) error_ = {storage::Code::kIo, "failpoint import.read"};
  if (progress_.cancelled) error_ = {storage::Code::kIo, "loading was cancelled"};
  if (error_ || !Has(unread, size)) return {};

  const size_t wanted = std::min(std::max(size, kBufferBytes), BytesLeft(unread));
  Compact(unread, wanted);
  const auto read = file_.ReadAt(buffer_offset_ + unread, buffer_.get() + unread, wanted - unread);
  if (!read) error_ = read.error();
  if (read && *read < wanted - unread) {
    error_ = {storage::Code::kIo,
              "the file shrank while it was read; stop the program that writes it"};
  }
  if (error_) return {};
  progress_.bytes += *read;
  filled_ = wanted;
  return {buffer_.get(), filled_};
}

// Moves the unread bytes to the start of a buffer of at least `capacity` bytes.
void FileInput::Compact(size_t unread, size_t capacity) {
  const size_t consumed = filled_ - unread;
  checksum_ = storage::rdb::Crc64({buffer_.get(), consumed}, checksum_);
  if (capacity > capacity_) {
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::copy_n(buffer_.get() + consumed, unread, larger.get());
    buffer_ = std::move(larger);
    capacity_ = capacity;
  } else {
    std::memmove(buffer_.get(), buffer_.get() + consumed, unread);
  }
  buffer_offset_ += consumed;
  filled_ = unread;
}

}  // namespace server
