// Tests the real disk with short and failing system calls. The linker puts the functions below
// between posix_disk.cc and the C library (--wrap).
#include <doctest/doctest.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "storage/disk/file.h"

namespace {

// Hooks for the system calls, which pass through by default. Global because of C linkage.
struct Calls {
  std::function<ssize_t(size_t count)> before_write;  // -1: errno is set. Else how much to write.
  std::function<ssize_t(size_t count)> before_read;
  std::function<int()> before_sync;
};
Calls* calls = nullptr;

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses these names.
extern "C" {
ssize_t __real_pwrite(int descriptor, const void* bytes, size_t count, off_t offset);
ssize_t __real_pread(int descriptor, void* bytes, size_t count, off_t offset);
int __real_fdatasync(int descriptor);

ssize_t __wrap_pwrite(int descriptor, const void* bytes, size_t count, off_t offset) {
  if (calls != nullptr && calls->before_write) {
    const ssize_t allowed = calls->before_write(count);
    if (allowed <= 0) return allowed;
    count = std::min(count, static_cast<size_t>(allowed));
  }
  return __real_pwrite(descriptor, bytes, count, offset);
}

ssize_t __wrap_pread(int descriptor, void* bytes, size_t count, off_t offset) {
  if (calls != nullptr && calls->before_read) {
    const ssize_t allowed = calls->before_read(count);
    if (allowed < 0) return allowed;
    count = std::min(count, static_cast<size_t>(allowed));
  }
  return __real_pread(descriptor, bytes, count, offset);
}

int __wrap_fdatasync(int descriptor) {
  if (calls != nullptr && calls->before_sync) {
    if (const int result = calls->before_sync(); result != 0) return result;
  }
  return __real_fdatasync(descriptor);
}
}
// NOLINTEND(bugprone-reserved-identifier)

namespace {

using storage::Code;

class DiskFixture {
 public:
  DiskFixture()
      : directory_(std::filesystem::temp_directory_path() /
                   ("loom-posix-disk-" + std::to_string(getpid()))) {
    REQUIRE(disk_.MakeDirectory(directory_));
    auto file = disk_.CreatePreallocated(directory_ + "/file", 1 << 16);
    REQUIRE(file);
    file_ = std::move(*file);
    calls = &calls_;
  }
  ~DiskFixture() {
    calls = nullptr;
    std::filesystem::remove_all(directory_);
  }

 protected:
  std::string Content(size_t size) {
    std::string bytes(size, '?');
    const auto read = file_->ReadAt(0, bytes.data(), bytes.size());
    REQUIRE(read);
    return bytes.substr(0, *read);
  }

  Calls calls_;
  std::string directory_;
  storage::Disk& disk_ = storage::SystemDisk();
  std::unique_ptr<storage::File> file_;
};

std::string Pattern(size_t size) {
  std::string bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i * 31 + i / 256);
  return bytes;
}

}  // namespace

TEST_CASE_FIXTURE(DiskFixture, "posix disk: more pieces than one call takes are written in order") {
  const std::string bytes = Pattern(51'300);
  std::vector<std::string_view> pieces;
  for (size_t at = 0; at < bytes.size(); at += 100)
    pieces.push_back(std::string_view(bytes).substr(at, 100));
  REQUIRE(file_->WritePiecesAt(3, pieces));
  CHECK(Content(3 + bytes.size()).substr(3) == bytes);
}

TEST_CASE_FIXTURE(DiskFixture,
                  "posix disk: interrupted and short calls are continued, without a hole") {
  int turn = 0;
  const auto stingy = [&](size_t count) -> ssize_t {
    if (++turn % 3 == 0) {
      errno = EINTR;
      return -1;
    }
    return static_cast<ssize_t>(std::min<size_t>(count, 1 + turn * 97 % 1000));
  };
  calls_.before_write = stingy;
  const std::string bytes = Pattern(20000);
  REQUIRE(file_->WriteAt(0, bytes));
  CHECK(turn > 20);
  calls_.before_write = nullptr;
  CHECK(Content(bytes.size()) == bytes);
  turn = 0;
  calls_.before_read = stingy;
  CHECK(Content(bytes.size()) == bytes);
  CHECK(turn > 20);
}

TEST_CASE_FIXTURE(DiskFixture,
                  "posix disk: a write that cannot be finished is an error that says why") {
  for (const int error : {ENOSPC, EDQUOT, EIO}) {
    CAPTURE(error);
    int turn = 0;
    calls_.before_write = [&](size_t) -> ssize_t {
      if (++turn == 1) return 100;
      errno = error;
      return -1;
    };
    const auto status = file_->WriteAt(0, std::string(1000, 'x'));
    REQUIRE_FALSE(status);
    CHECK(status.error().code == (error == EIO ? Code::kIo : Code::kNoSpace));
    CHECK(turn == 2);
  }
  calls_.before_write = [](size_t) -> ssize_t { return 0; };  // Never makes progress.
  CHECK(file_->WriteAt(0, "x").error().code == Code::kIo);
}

TEST_CASE_FIXTURE(DiskFixture,
                  "posix disk: a sync that fails or is interrupted is not tried again") {
  for (const int error : {EINTR, EIO}) {
    int turn = 0;
    calls_.before_sync = [&] {
      ++turn;
      errno = error;
      return -1;
    };
    const auto status = file_->SyncData();
    REQUIRE_FALSE(status);
    CHECK(status.error().code == Code::kIo);
    CHECK(turn == 1);
  }
}

TEST_CASE_FIXTURE(DiskFixture, "posix disk: zeros are written in small pieces, with few syncs") {
  constexpr size_t kBytes = (2 << 20) + 1;
  size_t written = 0;
  size_t largest = 0;
  int syncs = 0;
  calls_.before_write = [&](size_t count) {
    written += count;
    largest = std::max(largest, count);
    return static_cast<ssize_t>(count);
  };
  calls_.before_sync = [&] {
    ++syncs;
    return 0;
  };
  REQUIRE(disk_.CreatePreallocated(directory_ + "/large", kBytes));
  CHECK(written == kBytes);
  CHECK(largest <= 16 << 10);
  CHECK(syncs == 3);
}

TEST_CASE_FIXTURE(DiskFixture, "posix disk: an unwritten file has its space and reads as zeros") {
  constexpr size_t kBytes = 1 << 16;
  REQUIRE(file_->WriteAt(0, Pattern(kBytes)));
  int writes = 0;
  calls_.before_write = [&](size_t count) {
    ++writes;
    return static_cast<ssize_t>(count);
  };
  const std::string path = directory_ + "/file";
  auto file = disk_.CreateUnwritten(path, kBytes);
  REQUIRE(file);
  file_ = std::move(*file);
  CHECK(writes == 0);
  CHECK(Content(kBytes + 1) == std::string(kBytes, '\0'));
  struct stat status = {};
  REQUIRE(stat(path.c_str(), &status) == 0);
  CHECK(static_cast<size_t>(status.st_blocks) * 512 >= kBytes);
}

TEST_CASE_FIXTURE(DiskFixture, "posix disk: a file that finds no space is not left behind") {
  int turn = 0;
  calls_.before_write = [&](size_t count) -> ssize_t {
    if (++turn < 2) return static_cast<ssize_t>(count);
    errno = ENOSPC;
    return -1;
  };
  const auto file = disk_.CreatePreallocated(directory_ + "/large", 4 << 20);
  REQUIRE_FALSE(file);
  CHECK(file.error().code == Code::kNoSpace);
  CHECK(disk_.List(directory_) == std::vector<std::string>{"file"});
}
