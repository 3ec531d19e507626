// A file of values that may leave memory (docs/internals/tiering.md). One checkpoint appends to it,
// and it never changes afterwards. Any thread may read it. It stays on disk while it is shared.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disk/file.h"
#include "storage/tier/location.h"

namespace storage {

// What the value files of a node have in common.
struct ValueDisk {
  static constexpr int kOpenFilesMax = 256;  // Further files are opened for each read.

  Disk& disk;
  std::atomic<int> open_files = 0;
  std::atomic<uint64_t> file_bytes = 0;
  std::atomic<uint64_t> written_bytes = 0;
  std::atomic<uint64_t> reads = 0;
  std::atomic<uint64_t> read_errors = 0;
};

class ValueFile {
 public:
  ValueFile(std::shared_ptr<ValueDisk> disk, std::string path, uint32_t number, uint64_t size);
  ~ValueFile();

  uint32_t number() const { return number_; }
  const std::string& path() const { return path_; }
  uint64_t size() const { return size_; }
  void Grow(uint64_t bytes);

  // Returns less only at the end of the file.
  Result<std::string> Read(uint64_t offset, size_t size);
  // Checks and decompresses a record. Returns kCorrupt instead of a wrong value.
  Result<std::string> Unpack(std::string_view record, const Location& location);
  // For a caller that reads by itself, and counts as a read. Empty until Read has opened the file.
  std::optional<DirectFile> BeginDirectRead();
  tl::unexpected<Error> Fail(Error error);  // Counts the error, and remembers damage.
  // The first error that has cost a value. A shortage of descriptors or memory is none.
  std::optional<Error> damage() const;
  bool is_damaged() const { return is_damaged_; }

 private:
  Result<std::shared_ptr<File>> Open();

  const std::shared_ptr<ValueDisk> disk_;
  const std::string path_;
  const uint32_t number_;
  std::atomic<uint64_t> size_;
  std::mutex open_mutex_;
  std::shared_ptr<File> file_;
  std::atomic<bool> is_failing_ = false;  // One thread has begun to set damage_.
  std::atomic<bool> is_damaged_ = false;
  Error damage_ = {};
};

using ValueFiles = std::map<uint32_t, std::shared_ptr<ValueFile>>;  // By their numbers.

// Whether another attempt to read the value is of no use.
bool IsDamage(const Error& error);

// Appends the record of `head` and `payload`, and returns its location without file and offset.
Location PackValue(char head, std::string_view payload, std::string& out);

}  // namespace storage
