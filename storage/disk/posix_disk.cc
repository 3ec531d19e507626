#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <memory>

#include "storage/disk/file.h"
#include "storage/disk/memory_disk.h"

namespace storage {
namespace {

std::unexpected<Error> Failed(const std::string& what, const std::string& path, int error) {
  Code code = Code::kIo;
  if (error == ENOSPC || error == EDQUOT) code = Code::kNoSpace;
  if (error == ENOENT) code = Code::kNotFound;
  return std::unexpected(Error{code, what + " " + path + ": " + std::strerror(error), error});
}

int Retry(const auto& call) {
  while (true) {
    const int result = call();
    if (result >= 0 || errno != EINTR) return result;
  }
}

class PosixFile : public File {
 public:
  PosixFile(int descriptor, std::string path) : descriptor_(descriptor), path_(std::move(path)) {}
  ~PosixFile() override { close(descriptor_); }

  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t count =
          pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return Failed("write", path_ + " at " + std::to_string(offset), errno);
      if (count == 0) return Failed("write", path_ + " at " + std::to_string(offset), EIO);
      bytes.remove_prefix(static_cast<size_t>(count));
      offset += static_cast<uint64_t>(count);
    }
    return {};
  }

  // After a short write or an error, the pieces are written one by one, which names the cause.
  Status WritePiecesAt(uint64_t offset, std::span<const std::string_view> pieces) override {
    while (pieces.size() > 1) {
      std::array<iovec, 256> vectors;
      const std::span some = pieces.first(std::min(pieces.size(), vectors.size()));
      for (size_t i = 0; i < some.size(); ++i)
        vectors[i] = {const_cast<char*>(some[i].data()), some[i].size()};
      ssize_t count = pwritev(descriptor_, vectors.data(), static_cast<int>(some.size()),
                              static_cast<off_t>(offset));
      for (const std::string_view piece : some) {
        if ((count -= std::ssize(piece)) < 0) return File::WritePiecesAt(offset, pieces);
        offset += piece.size();
        pieces = pieces.subspan(1);
      }
    }
    return File::WritePiecesAt(offset, pieces);
  }

  // Does not retry on EINTR: an interrupted sync may have dropped the dirty pages.
  Status SyncData() override {
    if (fdatasync(descriptor_) < 0) return Failed("fdatasync", path_, errno);
    return {};
  }

  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    size_t done = 0;
    while (done < size) {
      const Result<size_t> count = ReadOnce(offset + done, out + done, size - done);
      if (!count) return count;
      if (*count == 0) break;
      done += *count;
    }
    return done;
  }

  Result<uint64_t> Size() const override {
    struct stat status;
    if (fstat(descriptor_, &status) < 0) return Failed("stat", path_, errno);
    return static_cast<uint64_t>(status.st_size);
  }

  void DropCache() override { (void)posix_fadvise(descriptor_, 0, 0, POSIX_FADV_DONTNEED); }

  Status Allocate(uint64_t size, bool writes_zeros) {
    if (size == 0) return {};
    if (const int error = posix_fallocate(descriptor_, 0, static_cast<off_t>(size)); error != 0) {
      return Failed("allocate", path_, error);
    }
    if (Status status = writes_zeros ? WriteZeros(size) : Status(); !status) return status;
    if (fsync(descriptor_) < 0) return Failed("fsync", path_, errno);
    return {};
  }

 protected:
  Result<size_t> ReadOnce(uint64_t offset, char* out, size_t size) const {
    while (true) {
      const ssize_t count = pread(descriptor_, out, size, static_cast<off_t>(offset));
      if (count >= 0) return static_cast<size_t>(count);
      if (errno != EINTR) return Failed("read", path_ + " at " + std::to_string(offset), errno);
    }
  }

 private:
  // Linux caches a file in units as large as the writes that filled it. Each later write and sync
  // handles a whole unit, and counts it in /proc/PID/io.
  static constexpr size_t kZeroBytes = 16 << 10;
  // Zeros are synced in steps, so that a concurrent log sync does not wait for the whole file.
  static constexpr size_t kZeroSyncBytes = 1 << 20;

  // The first sync of a merely allocated block also updates metadata (measured: 143 us a sync
  // against 116 us).
  Status WriteZeros(uint64_t size) {
    const std::string zeros(std::min<uint64_t>(size, kZeroBytes), '\0');
    for (uint64_t offset = 0; offset < size; offset += zeros.size()) {
      const size_t piece = std::min<uint64_t>(zeros.size(), size - offset);
      if (Status status = WriteAt(offset, std::string_view(zeros).substr(0, piece)); !status) {
        return status;
      }
      if ((offset + piece) % kZeroSyncBytes != 0 && offset + piece != size) continue;
      if (Status status = SyncData(); !status) return status;
    }
    return {};
  }

  int descriptor_;
  std::string path_;
};

constexpr uint32_t kPageBytes = 4096;

// Linux tells from 6.1 on. Most disks allow 512 bytes, and a record then needs half the transfer.
uint32_t DirectAlignmentOf([[maybe_unused]] int descriptor) {
#ifdef STATX_DIOALIGN
  struct statx status = {};
  if (statx(descriptor, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) == 0 &&
      (status.stx_mask & STATX_DIOALIGN) != 0 && status.stx_dio_offset_align != 0)
    return std::min(status.stx_dio_offset_align, kPageBytes);
#endif
  return kPageBytes;
}

// Reads whole blocks, as O_DIRECT requires.
class UncachedFile final : public PosixFile {
 public:
  UncachedFile(int descriptor, std::string path)
      : PosixFile(descriptor, std::move(path)),
        direct_{descriptor, DirectAlignmentOf(descriptor)} {}

  std::optional<DirectFile> direct() const override { return direct_; }

  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    const size_t block_bytes = direct_.alignment;
    const size_t skipped = offset % block_bytes;
    const size_t whole = (skipped + size + block_bytes - 1) / block_bytes * block_bytes;
    size_t capacity = whole + kPageBytes;
    const auto memory = std::make_unique_for_overwrite<char[]>(capacity);
    void* start = memory.get();
    auto* blocks = static_cast<char*>(std::align(kPageBytes, whole, start, capacity));
    const Result<size_t> count = ReadOnce(offset - skipped, blocks, whole);
    if (!count) return count;
    return std::string_view(blocks, *count).substr(std::min(skipped, *count)).copy(out, size);
  }

 private:
  const DirectFile direct_;
};

// Disables copy-on-write on Btrfs, where overwriting a preallocated file would need new space. Has
// no effect on other file systems. The file must be empty.
void WriteInPlace(int descriptor) {
  unsigned flags = 0;
  if (ioctl(descriptor, FS_IOC_GETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  (void)ioctl(descriptor, FS_IOC_SETFLAGS, &flags);
}

std::string ParentOf(const std::string& path) {
  const size_t slash = path.find_last_of('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Status SyncDirectory(const std::string& path) {
  const int descriptor =
      Retry([&] { return open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
  if (descriptor < 0) return Failed("open directory", path, errno);
  const int result = fsync(descriptor);
  const int error = errno;
  close(descriptor);
  // Network file systems may not support syncing a directory.
  if (result < 0 && error == EINVAL) return {};
  if (result < 0) return Failed("fsync directory", path, error);
  return {};
}

Result<std::unique_ptr<File>> CreateAllocated(const std::string& path, uint64_t size,
                                              bool writes_zeros) {
  const int flags = O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC;
  const int descriptor = Retry([&] { return open(path.c_str(), flags, 0644); });
  if (descriptor < 0) return Failed("create", path, errno);
  auto file = std::make_unique<PosixFile>(descriptor, path);
  WriteInPlace(descriptor);
  if (Status status = file->Allocate(size, writes_zeros); !status) {
    unlink(path.c_str());  // Free the space, in case the disk is full.
    return std::unexpected(status.error());
  }
  if (Status status = SyncDirectory(ParentOf(path)); !status) {
    return std::unexpected(status.error());
  }
  return file;
}

// Clamps the time to the years 1906 to 2255, so that arithmetic on it does not overflow.
int64_t NanosecondsOf(const timespec& at) {
  return std::clamp<int64_t>(at.tv_sec, -2'000'000'000, 9'000'000'000) * 1'000'000'000 + at.tv_nsec;
}

class PosixDisk : public Disk {
 public:
  Result<std::unique_ptr<File>> CreatePreallocated(const std::string& path,
                                                   uint64_t size) override {
    if (size > MemoryLeftFor(ParentOf(path))) return Failed("allocate", path, ENOSPC);
    return CreateAllocated(path, size, /*writes_zeros=*/true);
  }

  Result<std::unique_ptr<File>> CreateUnwritten(const std::string& path, uint64_t size) override {
    if (size > MemoryLeftFor(ParentOf(path))) return Failed("allocate", path, ENOSPC);
    return CreateAllocated(path, size, /*writes_zeros=*/false);
  }

  Result<std::unique_ptr<File>> Open(const std::string& path) override {
    int descriptor = Retry([&] { return open(path.c_str(), O_RDWR | O_CLOEXEC); });
    if (descriptor < 0 && (errno == EROFS || errno == EACCES)) {
      descriptor = Retry([&] { return open(path.c_str(), O_RDONLY | O_CLOEXEC); });
    }
    if (descriptor < 0) return Failed("open", path, errno);
    return std::make_unique<PosixFile>(descriptor, path);
  }

  Result<std::unique_ptr<File>> OpenUncached(const std::string& path) override {
    const int flags = O_RDONLY | O_DIRECT | O_CLOEXEC;
    const int descriptor = Retry([&] { return open(path.c_str(), flags); });
    if (descriptor < 0) return Open(path);  // Not all file systems can.
    return std::make_unique<UncachedFile>(descriptor, path);
  }

  Status Remove(const std::string& path) override {
    if (unlink(path.c_str()) < 0) return Failed("remove", path, errno);
    return SyncDirectory(ParentOf(path));
  }

  Status Rename(const std::string& from, const std::string& to) override {
    if (rename(from.c_str(), to.c_str()) < 0) return Failed("rename to", to, errno);
    return SyncDirectory(ParentOf(to));
  }

  Status MakeDirectory(const std::string& path) override {
    if (mkdir(path.c_str(), 0755) == 0) return SyncDirectory(ParentOf(path));
    if (errno == ENOENT) {
      if (Status status = MakeDirectory(ParentOf(path)); !status) return status;
      if (mkdir(path.c_str(), 0755) == 0) return SyncDirectory(ParentOf(path));
    }
    const int error = errno;
    struct stat status;
    if (error == EEXIST && stat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode)) return {};
    return Failed("make directory", path, error);
  }

  Result<std::vector<std::string>> List(const std::string& directory) const override {
    DIR* stream = opendir(directory.c_str());
    if (stream == nullptr) return Failed("list", directory, errno);
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* entry = readdir(stream)) {
      const std::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
    }
    const int error = errno;
    closedir(stream);
    if (error != 0) return Failed("list", directory, error);
    std::sort(names.begin(), names.end());
    return names;
  }

  Result<std::string> ReadAll(const std::string& path) override {
    const int descriptor = Retry([&] { return open(path.c_str(), O_RDONLY | O_CLOEXEC); });
    if (descriptor < 0) return Failed("open", path, errno);
    const PosixFile closes(descriptor, path);
    std::string bytes;
    while (true) {
      char piece[4096];
      const int count =
          Retry([&] { return static_cast<int>(read(descriptor, piece, sizeof piece)); });
      if (count < 0) return Failed("read", path, errno);
      if (count == 0) return bytes;
      bytes.append(piece, static_cast<size_t>(count));
    }
  }

  Result<PathFacts> Describe(const std::string& path) const override {
    struct stat status;
    if (stat(path.c_str(), &status) < 0) return Failed("stat", path, errno);
    PathFacts facts{.writable = access(path.c_str(), W_OK) == 0,
                    .modified_ns = NanosecondsOf(status.st_mtim),
                    .changed_ns = NanosecondsOf(status.st_ctim),
                    .identity = {status.st_dev, status.st_ino}};
    if (S_ISREG(status.st_mode)) facts.kind = PathFacts::Kind::kRegular;
    if (S_ISDIR(status.st_mode)) facts.kind = PathFacts::Kind::kDirectory;
    return facts;
  }

  Result<DiskSpace> Space(const std::string& path) const override {
    struct statvfs status;
    if (statvfs(path.c_str(), &status) < 0) return Failed("statvfs", path, errno);
    const uint64_t available = status.f_bavail * status.f_frsize;
    const uint64_t unusable = available - std::min(available, MemoryLeftFor(path));
    return DiskSpace{.capacity_bytes = status.f_blocks * status.f_frsize - unusable,
                     .free_bytes = status.f_bfree * status.f_frsize - unusable,
                     .available_bytes = available - unusable};
  }

  Result<std::unique_ptr<File>> Lock(const std::string& path) override {
    const int descriptor =
        Retry([&] { return open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644); });
    if (descriptor < 0) return Failed("open", path, errno);
    auto file = std::make_unique<PosixFile>(descriptor, path);
    if (flock(descriptor, LOCK_EX | LOCK_NB) == 0) return file;
    if (errno != EWOULDBLOCK) return Failed("lock", path, errno);
    return std::unexpected(Error{Code::kInvalid, path + " is locked", EWOULDBLOCK});
  }

  Status Link(const std::string& from, const std::string& to) override {
    if (link(from.c_str(), to.c_str()) < 0) return Failed("link to", to, errno);
    return {};
  }

  Status Truncate(const std::string& path, uint64_t size) override {
    if (truncate(path.c_str(), static_cast<off_t>(size)) < 0)
      return Failed("truncate", path, errno);
    return {};
  }

  void MakePrivate(const std::string& path, IfAbsent if_absent) override {
    if (if_absent == IfAbsent::kCreate) {
      const int descriptor =
          Retry([&] { return open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600); });
      if (descriptor >= 0) close(descriptor);
    }
    struct stat status;
    if (stat(path.c_str(), &status) == 0) (void)chmod(path.c_str(), status.st_mode & 07700U);
  }

  void set_spare_memory(uint64_t (*spare_bytes)()) { spare_memory_ = spare_bytes; }

 private:
  // Small files, such as the node's identity, always fit.
  uint64_t MemoryLeftFor(const std::string& path) const {
    constexpr uint64_t kSmallFileBytes = 256 << 10;
    struct statfs status;
    const bool is_memory = spare_memory_ != nullptr && statfs(path.c_str(), &status) == 0 &&
                           status.f_type == TMPFS_MAGIC;
    return is_memory ? std::max(spare_memory_(), kSmallFileBytes) : UINT64_MAX;
  }

  uint64_t (*spare_memory_)() = nullptr;
};

}  // namespace

// Never destroyed, because a thread may still use it while the process exits.
Disk& SystemDisk() {
  static Disk& disk = *new PosixDisk;
  return disk;
}

void LimitMemoryDisks(uint64_t (*spare_bytes)()) {
  static_cast<PosixDisk&>(SystemDisk()).set_spare_memory(spare_bytes);
}

std::string CurrentBootId() {
  const std::string text = SystemDisk().ReadAll("/proc/sys/kernel/random/boot_id").value_or("");
  return text.substr(0, text.find('\n'));
}

}  // namespace storage
