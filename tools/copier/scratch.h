// Keeps data in unnamed files in TMPDIR, so that the copy's memory does not grow with the data.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "storage/disk/file.h"
#include "tools/copier/command.h"

namespace copier {

class ScratchFile final : public storage::File {
 public:
  ScratchFile();  // If the file cannot be created, the first write says why.
  ~ScratchFile() override;
  ScratchFile(const ScratchFile&) = delete;
  ScratchFile& operator=(const ScratchFile&) = delete;

  storage::Status Append(std::string_view bytes) { return WriteAt(size_, bytes); }
  uint64_t size() const { return size_; }
  // Fills an empty file with zeros, and maps it for as long as it lives.
  storage::Result<void*> Map(uint64_t size);

  storage::Status WriteAt(uint64_t offset, std::string_view bytes) override;
  storage::Status SyncData() override { return {}; }  // Nothing reads it after a crash.
  storage::Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override;
  storage::Result<uint64_t> Size() const override { return size_; }

 private:
  std::unexpected<storage::Error> Refuse(int error) const;

  std::string folder_;
  int descriptor_ = -1;
  int open_error_ = 0;
  uint64_t size_ = 0;
  void* mapped_ = nullptr;
};

// A queue of bytes. One thread writes, and another reads. A segment is freed once it has been read.
class Spool {
 public:
  storage::Status Write(std::string_view bytes);
  storage::Result<std::string> Read(size_t size_max);

 private:
  std::mutex mutex_;
  std::deque<ScratchFile> segments_;
  uint64_t read_at_ = 0;  // In the first segment.
};

// Two numbers for each key. It stores a key's hash of 128 bits instead of its name.
class ScratchTable {
 public:
  struct Row {
    int64_t first = 0;
    int64_t second = 0;
    bool empty() const { return first == 0 && second == 0; }
  };

  Row Get(int database, std::string_view name) const;  // Empty for an unknown key.
  storage::Status Put(int database, std::string_view name, Row row);

 private:
  struct Bucket {
    uint64_t low;  // 0: the bucket is free.
    uint64_t high;
    Row row;
  };
  static Bucket BucketOf(int database, std::string_view name);
  Bucket& Find(const Bucket& wanted) const;
  storage::Status Rebuild();

  std::unique_ptr<ScratchFile> file_;
  std::span<Bucket> buckets_;  // Their number is a power of two.
  size_t used_ = 0;
};

}  // namespace copier
