#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "storage/disk/file.h"

namespace storage {
namespace {

tl::unexpected<Error> Failed(const std::string& what, const std::string& path, int error) {
  Code code = Code::kIo;
  if (error == ENOSPC || error == EDQUOT) code = Code::kNoSpace;
  if (error == ENOENT) code = Code::kNotFound;
  return tl::unexpected(Error{code, what + " " + path + ": " + std::strerror(error)});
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

  // Does not retry on EINTR: an interrupted sync may have dropped the dirty pages.
  Status SyncData() override {
    if (fdatasync(descriptor_) < 0) return Failed("fdatasync", path_, errno);
    return {};
  }

  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    size_t done = 0;
    while (done < size) {
      const ssize_t count =
          pread(descriptor_, out + done, size - done, static_cast<off_t>(offset + done));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return Failed("read", path_ + " at " + std::to_string(offset), errno);
      if (count == 0) break;
      done += static_cast<size_t>(count);
    }
    return done;
  }

  Result<uint64_t> Size() const override {
    struct stat status;
    if (fstat(descriptor_, &status) < 0) return Failed("stat", path_, errno);
    return static_cast<uint64_t>(status.st_size);
  }

  Status Allocate(uint64_t size, bool writes_zeros) {
    if (size == 0) return {};
    if (const int error = posix_fallocate(descriptor_, 0, static_cast<off_t>(size)); error != 0) {
      return Failed("allocate", path_, error);
    }
    if (Status status = writes_zeros ? WriteZeros(size) : Status(); !status) return status;
    if (fsync(descriptor_) < 0) return Failed("fsync", path_, errno);
    return {};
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
    return tl::unexpected(status.error());
  }
  if (Status status = SyncDirectory(ParentOf(path)); !status) {
    return tl::unexpected(status.error());
  }
  return file;
}

class PosixDisk : public Disk {
 public:
  Result<std::unique_ptr<File>> CreatePreallocated(const std::string& path,
                                                   uint64_t size) override {
    return CreateAllocated(path, size, /*writes_zeros=*/true);
  }

  Result<std::unique_ptr<File>> CreateUnwritten(const std::string& path, uint64_t size) override {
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
};

}  // namespace

std::unique_ptr<Disk> MakePosixDisk() { return std::make_unique<PosixDisk>(); }

}  // namespace storage
