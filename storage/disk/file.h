// Disk, through an interface that the simulator replaces. Errors carry the path and the system's
// message.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/result.h"

namespace storage {

// A file that was opened with O_DIRECT. It is valid as long as its File.
struct DirectFile {
  int descriptor;
  uint32_t alignment;  // Of the offset and the size of a read. At most 4,096.
};

// A file that is written at offsets and synced. Any one thread at a time.
class File {
 public:
  virtual ~File() = default;
  virtual Status WriteAt(uint64_t offset, std::string_view bytes) = 0;  // All of it, or an error.
  virtual Status WritePiecesAt(uint64_t offset, std::span<const std::string_view> pieces) {
    for (const std::string_view piece : pieces) {
      if (Status status = WriteAt(offset, piece); !status) return status;
      offset += piece.size();
    }
    return {};
  }
  // Calls fdatasync. After an error the contents on disk are unknown.
  virtual Status SyncData() = 0;
  virtual Result<size_t> ReadAt(uint64_t offset, char* out,
                                size_t size) const = 0;  // Short only at the end.
  virtual Result<uint64_t> Size() const = 0;
  virtual void DropCache() {}  // A hint to drop the synced bytes from the page cache.
  virtual std::optional<DirectFile> direct() const { return std::nullopt; }
};

struct PathFacts {
  enum class Kind { kRegular, kDirectory, kOther };
  Kind kind = Kind::kOther;
  bool writable = false;    // By this process.
  int64_t modified_ns = 0;  // Unix time.
  int64_t changed_ns = 0;   // Also advances when the file is moved or copied here.
  std::pair<uint64_t, uint64_t> identity = {};  // Device and inode. Hard links share them.
};

struct DiskSpace {
  uint64_t capacity_bytes = 0;
  uint64_t free_bytes = 0;
  uint64_t available_bytes = 0;  // Free, and not reserved for root.
};

class Disk {
 public:
  virtual ~Disk() = default;
  // Creates a file of `size` bytes of zeros, its blocks allocated and synced, and syncs its
  // directory.
  virtual Result<std::unique_ptr<File>> CreatePreallocated(const std::string& path,
                                                           uint64_t size) = 0;
  // The same, but the zeros need not be written. That is much cheaper, and makes the first sync of
  // each block dearer.
  virtual Result<std::unique_ptr<File>> CreateUnwritten(const std::string& path, uint64_t size) {
    return CreatePreallocated(path, size);
  }
  virtual Result<std::unique_ptr<File>> Open(const std::string& path) = 0;  // Read and write.
  // For small reads at random, which would only churn the page cache. Several threads may read.
  virtual Result<std::unique_ptr<File>> OpenUncached(const std::string& path) { return Open(path); }
  virtual Status Remove(const std::string& path) = 0;  // And syncs the directory.
  virtual Status Rename(const std::string& from,
                        const std::string& to) = 0;           // And syncs the directory.
  virtual Status MakeDirectory(const std::string& path) = 0;  // With parents; fine if it is there.
  virtual Result<std::vector<std::string>> List(
      const std::string& directory) const = 0;  // Names, sorted.

  // Needs only the permission to read. The system's disk also reads pipes.
  virtual Result<std::string> ReadAll(const std::string& path) {
    const Result<std::unique_ptr<File>> file = Open(path);
    if (!file) return std::unexpected(file.error());
    const Result<uint64_t> size = (*file)->Size();
    if (!size) return std::unexpected(size.error());
    std::string bytes(*size, '\0');
    const Result<size_t> count = (*file)->ReadAt(0, bytes.data(), bytes.size());
    if (!count) return std::unexpected(count.error());
    bytes.resize(*count);
    return bytes;
  }
  // Follows symbolic links.
  virtual Result<PathFacts> Describe(const std::string& path) const = 0;
  bool Exists(const std::string& path) const { return Describe(path).has_value(); }
  bool IsWritable(const std::string& path) const {
    return Describe(path).value_or(PathFacts()).writable;
  }
  // Measures the file system that holds `path`.
  virtual Result<DiskSpace> Space(const std::string& path) const = 0;

  // Creates the file if needed, and locks it until the result is destroyed. Returns kInvalid if it
  // is locked already.
  virtual Result<std::unique_ptr<File>> Lock(const std::string& path) = 0;
  // Makes a hard link. Some file systems have none. Does not sync.
  virtual Status Link(const std::string& from, const std::string& to) = 0;
  virtual Status Truncate(const std::string& path, uint64_t size) = 0;  // Does not sync.
  // Keeps a file or a directory from the machine's other users, if the file system has permissions.
  // Use kCreate before writing a secret, so that the file is never readable by others.
  enum class IfAbsent { kSkip, kCreate };
  virtual void MakePrivate(const std::string& path, IfAbsent if_absent) = 0;
};

// Removes the files in `directory` whose names end with `suffix`.
inline Status RemoveFiles(Disk& disk, const std::string& directory, std::string_view suffix = "") {
  const Result<std::vector<std::string>> names = disk.List(directory);
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    if (!name.ends_with(suffix)) continue;
    if (Status status = disk.Remove(directory + "/" + name); !status) return status;
  }
  return {};
}

// The machine's file systems. Any thread may use it.
Disk& SystemDisk();

// Identifies this boot of the machine. Empty if unavailable: every start then counts as a new boot.
std::string CurrentBootId();

}  // namespace storage
