#include "server/platform/logging/log_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>

namespace server {

LogFile::~LogFile() {
  if (fd_ >= 0) close(fd_);
}

// O_APPEND: after a truncation the next line begins the file, without a hole before it.
bool LogFile::Open() {
  std::error_code ignored;  // `open` reports the failure.
  std::filesystem::create_directories(std::filesystem::path(path_).parent_path(), ignored);
  const int fd = open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  if (fd < 0) return false;
  if (fd_ >= 0) close(fd_);
  fd_ = fd;
  return true;
}

// Takes about a microsecond. For comparison, redis-server opens the file for every line.
bool LogFile::IsInPlace() const {
  struct stat named {};
  struct stat open {};
  return stat(path_.c_str(), &named) == 0 && fstat(fd_, &open) == 0 &&
         named.st_dev == open.st_dev && named.st_ino == open.st_ino;
}

void LogFile::sink_it_(const spdlog::details::log_msg& message) {
  if (!IsInPlace()) (void)Open();  // On failure, keep writing to the moved file.
  spdlog::memory_buf_t line;
  formatter_->format(message, line);
  std::string_view rest(line.data(), line.size());
  while (!rest.empty()) {
    const ssize_t written = write(fd_, rest.data(), rest.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return;  // A full disk is no reason to stop.
    rest.remove_prefix(static_cast<size_t>(written));
  }
}

}  // namespace server
