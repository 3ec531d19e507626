// Reads a file from start to end through a small buffer. It computes the checksum, reports progress
// and notices cancellation.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/transfer/redis/redis_data.h"
#include "storage/disk/file.h"
#include "storage/rdb/reader.h"

namespace server {

class FileInput : private storage::rdb::Source {
 public:
  FileInput(const storage::File& file, LoadProgress& progress);

  storage::rdb::Reader& reader() { return reader_; }
  uint64_t size() const { return size_; }

  // These are meaningful only while the reader is ok.
  uint64_t offset() const { return buffer_offset_ + filled_ - reader_.rest().size(); }
  bool at_end() const { return offset() == size_; }
  uint64_t Checksum() const;  // Covers the bytes before offset().
  std::string Peek();         // Returns the next few bytes, to identify a format.

  // Why the reader has failed, unless the data is malformed.
  bool truncated() const { return truncated_; }
  const std::optional<storage::Error>& error() const { return error_; }

 private:
  std::string_view Refill(size_t unread, uint64_t size) override;
  bool Has(size_t unread, uint64_t size) override;
  uint64_t BytesLeft(size_t unread) const { return size_ - (buffer_offset_ + filled_ - unread); }
  void Compact(size_t unread, size_t capacity);

  const storage::File& file_;
  LoadProgress& progress_;
  uint64_t size_ = 0;
  std::unique_ptr<char[]> buffer_;
  size_t capacity_ = 0;
  size_t filled_ = 0;
  uint64_t buffer_offset_ = 0;
  uint64_t checksum_ = 0;  // Covers the bytes before the buffer.
  bool truncated_ = false;
  std::optional<storage::Error> error_;
  storage::rdb::Reader reader_{*this};
};

}  // namespace server
