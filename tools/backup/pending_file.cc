#include "tools/backup/pending_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace backup {

std::unexpected<administration::Failure> SystemFailure(std::string_view verb,
                                                       std::string_view path) {
  const std::string why = std::strerror(errno);
  return Fail("cannot " + std::string(verb) + " " + std::string(path) + ": " + why);
}

Status WriteAll(int descriptor, std::string_view bytes, std::string_view path) {
  while (!bytes.empty()) {
    const ssize_t written = write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return SystemFailure("write to", path);
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return {};
}

std::string ScratchFolder() {
  const char* const folder = std::getenv("TMPDIR");
  return folder != nullptr && *folder != '\0' ? folder : "/var/tmp";
}

PendingFile::~PendingFile() {
  if (descriptor_ >= 0) close(descriptor_);
  if (!temporary_path_.empty()) unlink(temporary_path_.c_str());
}

Status PendingFile::Create(const std::string& folder) {
  folder_ = folder;
  descriptor_ = open(folder.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (descriptor_ >= 0) return {};
  std::string path = folder + "/.loomcache-partial-XXXXXX";
  descriptor_ = mkostemp(path.data(), O_CLOEXEC);
  if (descriptor_ < 0) return SystemFailure("create a file in", folder);
  temporary_path_ = path;
  return {};
}

Status PendingFile::Append(std::string_view bytes) {
  constexpr off_t kStepBytes = 2 << 20;
  if (Status status = WriteAll(descriptor_, bytes, folder_); !status) return status;
  size_ += std::ssize(bytes);
  if (size_ - started_size_ < kStepBytes) return {};
  // Completes the earlier steps, and starts this one. A length of 0 means all.
  constexpr unsigned kComplete =
      SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  if (sync_file_range(descriptor_, 0, started_size_, kComplete) != 0 ||
      sync_file_range(descriptor_, started_size_, 0, SYNC_FILE_RANGE_WRITE) != 0)
    return SystemFailure("sync a file in", folder_);
  started_size_ = size_;
  return {};
}

Status PendingFile::Clear() {
  size_ = started_size_ = 0;
  if (ftruncate(descriptor_, 0) != 0 || lseek(descriptor_, 0, SEEK_SET) != 0)
    return SystemFailure("empty a file in", folder_);
  return {};
}

std::string PendingFile::path() const { return "/proc/self/fd/" + std::to_string(descriptor_); }

Status PendingFile::Publish(const std::string& path) {
  // Renaming would also replace a device such as /dev/null, or a link such as /dev/stdout.
  if (struct stat old{}; lstat(path.c_str(), &old) == 0 && !S_ISREG(old.st_mode))
    return Fail(path + " is a link, or not a regular file; use - to write to standard output");
  if (fsync(descriptor_) != 0) return SystemFailure("sync", path);
  // A link cannot replace a file, so the file gets a temporary name first. Containers that share
  // a folder may have the same process id.
  for (int attempt = 0; temporary_path_.empty(); ++attempt) {
    const std::string name =
        folder_ + "/.loomcache-partial-" + std::to_string(getpid()) + "-" + std::to_string(attempt);
    if (linkat(AT_FDCWD, this->path().c_str(), AT_FDCWD, name.c_str(), AT_SYMLINK_FOLLOW) == 0) {
      temporary_path_ = name;
    } else if (errno != EEXIST) {
      return SystemFailure("create", path);
    }
  }
  if (std::rename(temporary_path_.c_str(), path.c_str()) != 0) return SystemFailure("create", path);
  temporary_path_.clear();
  const int folder = open(folder_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return SystemFailure("open", folder_);
  Status synced = fsync(folder) == 0 ? Status() : SystemFailure("sync", folder_);
  close(folder);
  return synced;
}

}  // namespace backup
