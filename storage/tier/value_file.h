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

#include "base/function_ref.h"
#include "storage/disk/file.h"
#include "storage/tier/location.h"

namespace storage {

// What the value files of a node have in common.
struct ValueDisk {
  uint64_t new_bytes_max() const { return file_bytes_max / 16 * 15; }

  Disk& disk;
  std::atomic<int> open_files_max = 256;              // Further files are opened for each read.
  std::atomic<uint64_t> file_bytes_max = UINT64_MAX;  // See PlacingWriter.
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
  // Reads a record of either kind, and passes on the type and the payload in checked pieces.
  using Take = base::FunctionRef<Status(std::string_view piece)>;
  Status ReadValue(const Location& location, Take take);
  // For a caller that reads by itself, and counts as a read. Empty until Read has opened the file.
  std::optional<DirectFile> BeginDirectRead();
  // Counts a read that has not returned its value.
  std::unexpected<Error> Fail(const Location& location, Error error);
  // Those of records that were not known to be unreadable. The keyspace then checks the file.
  uint64_t failures() const { return failures_; }

 private:
  friend class BlockReader;

  Result<std::shared_ptr<File>> Open();
  Status ReadBlocks(const Location& location, Take take);
  std::unexpected<Error> Damaged(const Location& location) const;

  const std::shared_ptr<ValueDisk> disk_;
  const std::string path_;
  const uint32_t number_;
  std::atomic<uint64_t> size_;
  std::mutex open_mutex_;
  std::shared_ptr<File> file_;
  std::atomic<uint64_t> failures_ = 0;
};

// ValueFile::ReadValue for a record in blocks, and a caller that asks for each piece.
class BlockReader {
 public:
  BlockReader(ValueFile& file, const Location& location) : file_(file), location_(location) {}
  Result<std::string> Next();  // Empty at the end.

 private:
  Result<std::string> ReadBlock();

  ValueFile& file_;
  const Location location_;
  uint64_t read_bytes_ = 0;
  uint32_t checksum_ = 0;
  std::string head_;  // Of the next block.
};

using ValueFiles = std::map<uint32_t, std::shared_ptr<ValueFile>>;  // By their numbers.

// Whether the disk is to blame, and no shortage of descriptors or memory. Only kCorrupt is certain
// to last.
bool IsDiskFault(const Error& error);

bool IsRecordAt(const Location& location, std::string_view record);

// Appends the record of `head` and `payload`, and returns its location without file and offset.
Location PackValue(char head, std::string_view payload, std::string& out);

// The same for a value that arrives in pieces. `out` may be emptied between the calls. The record
// does not depend on where the pieces break.
class BlockPacker {
 public:
  explicit BlockPacker(char head) : head_(head) {}
  void Add(std::string_view payload, std::string& out);
  Location Finish(std::string& out);
  uint64_t payload_bytes() const { return payload_bytes_; }
  uint64_t record_bytes() const { return record_bytes_; }

 private:
  void AddBlock(std::string& out);

  char head_;
  std::string begun_;  // The payload of an incomplete block.
  uint32_t checksum_ = 0;
  uint64_t payload_bytes_ = 0;
  uint64_t record_bytes_ = 0;
};

}  // namespace storage
