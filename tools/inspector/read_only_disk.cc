#include "tools/inspector/read_only_disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

namespace inspector {
namespace {

using storage::Code;
using storage::Error;
using storage::Result;
using storage::Status;

std::unexpected<Error> Refused(const std::string& path) {
  return std::unexpected(Error{Code::kInvalid, path + ": is only looked at"});
}

std::unexpected<Error> Failed(const std::string& path, int error) {
  const Code code = error == ENOENT ? Code::kNotFound : Code::kIo;
  return std::unexpected(Error{code, path + ": " + std::strerror(error), error});
}

class ReadOnlyFile : public storage::File {
 public:
  ReadOnlyFile(int descriptor, std::string path)
      : descriptor_(descriptor), path_(std::move(path)) {}
  ~ReadOnlyFile() override { close(descriptor_); }

  Status WriteAt(uint64_t, std::string_view) override { return Refused(path_); }
  Status SyncData() override { return Refused(path_); }

  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    size_t done = 0;
    while (done < size) {
      const ssize_t count =
          pread(descriptor_, out + done, size - done, static_cast<off_t>(offset + done));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return Failed(path_, errno);
      if (count == 0) break;
      done += static_cast<size_t>(count);
    }
    return done;
  }

  Result<uint64_t> Size() const override {
    struct stat status;
    if (fstat(descriptor_, &status) < 0) return Failed(path_, errno);
    return static_cast<uint64_t>(status.st_size);
  }

 private:
  const int descriptor_;
  const std::string path_;
};

class ReadOnlyDisk : public storage::Disk {
 public:
  Result<std::unique_ptr<storage::File>> CreatePreallocated(const std::string& path,
                                                            uint64_t) override {
    return Refused(path);
  }
  Result<std::unique_ptr<storage::File>> Open(const std::string& path) override {
    const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) return Failed(path, errno);
    return std::make_unique<ReadOnlyFile>(descriptor, path);
  }
  Status Remove(const std::string& path) override { return Refused(path); }
  Status Rename(const std::string& from, const std::string&) override { return Refused(from); }
  Status MakeDirectory(const std::string& path) override { return Refused(path); }
  Result<std::unique_ptr<storage::File>> Lock(const std::string& path) override {
    return Refused(path);
  }
  Status Link(const std::string& from, const std::string&) override { return Refused(from); }
  Status Truncate(const std::string& path, uint64_t) override { return Refused(path); }
  void MakePrivate(const std::string&, IfAbsent) override {}

  Result<storage::PathFacts> Describe(const std::string& path) const override {
    return storage::SystemDisk().Describe(path);
  }
  Result<storage::DiskSpace> Space(const std::string& path) const override {
    return storage::SystemDisk().Space(path);
  }

  Result<std::vector<std::string>> List(const std::string& directory) const override {
    std::error_code error;
    std::vector<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
      names.push_back(entry.path().filename());
    }
    if (error) return Failed(directory, error.value());
    std::sort(names.begin(), names.end());
    return names;
  }
};

}  // namespace

std::unique_ptr<storage::Disk> MakeReadOnlyDisk() { return std::make_unique<ReadOnlyDisk>(); }

}  // namespace inspector
