// A real file system of a few megabytes, which tests fill and empty under a server. Needs the right
// to mount one.
#pragma once

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

#include "tests/harness/skip.h"
#include "tests/system/integration/server_process.h"

namespace integration {

class TinyDisk {
 public:
  // Mounts on the existing `directory`, or on a temporary folder. Without permission, reports a
  // skip and leaves mounted() false.
  explicit TinyDisk(const std::string& size, const std::string& directory = "")
      : directory_(directory.empty() ? folder_.path() : directory) {
    mounted_ = mount("loom-tiny", directory_.c_str(), "tmpfs", 0, ("size=" + size).c_str()) == 0;
    if (!mounted_) tests::ReportSkip("no right to mount a small file system");
  }
  // Selects a copy-on-write file system.
  struct Btrfs {
    std::string size;
  };
  explicit TinyDisk(const Btrfs& options) : directory_(folder_.path()) {
    const std::string image = image_.path() + "/image";
    const std::string make = "truncate -s " + options.size + " " + image + " && mkfs.btrfs -q -M " +
                             image + " && mount -o loop " + image + " " + directory_;
    mounted_ = std::system((make + " >/dev/null 2>&1").c_str()) == 0;
    if (!mounted_) tests::ReportSkip("no btrfs, or no right to mount one");
  }
  ~TinyDisk() {
    if (mounted_) umount2(directory_.c_str(), MNT_DETACH);
  }
  TinyDisk(const TinyDisk&) = delete;
  TinyDisk& operator=(const TinyDisk&) = delete;

  bool mounted() const { return mounted_; }
  std::string data() const { return directory_ + "/data"; }

  // Takes all space that is left.
  void Fill() {
    const int file = open(filler().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    REQUIRE(file >= 0);
    const std::string bytes(4096, 'x');
    while (write(file, bytes.data(), bytes.size()) > 0) {
    }
    close(file);
  }
  void Empty() { std::filesystem::remove(filler()); }
  // Makes the file system read-only.
  bool ForbidWrites() {
    return mount(nullptr, directory_.c_str(), nullptr, MS_REMOUNT | MS_RDONLY, nullptr) == 0;
  }

 private:
  std::string filler() const { return directory_ + "/filler"; }

  TemporaryFolder image_;
  TemporaryFolder folder_;
  const std::string directory_;
  bool mounted_ = false;
};

}  // namespace integration
