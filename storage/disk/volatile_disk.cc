#include "storage/disk/volatile_disk.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <string>
#include <utility>

namespace storage {
namespace {

using Bytes = std::shared_ptr<std::string>;

class MemoryFile : public File {
 public:
  explicit MemoryFile(Bytes bytes) : bytes_(std::move(bytes)) {}

  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    if (bytes_->size() < offset + bytes.size()) bytes_->resize(offset + bytes.size());
    bytes_->replace(offset, bytes.size(), bytes);
    return {};
  }
  Status SyncData() override { return {}; }
  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    if (offset >= bytes_->size()) return size_t{0};
    const size_t count = std::min(size, bytes_->size() - offset);
    std::memcpy(out, bytes_->data() + offset, count);
    return count;
  }
  Result<uint64_t> Size() const override { return uint64_t{bytes_->size()}; }

 private:
  const Bytes bytes_;
};

class VolatileDisk : public Disk {
 public:
  Result<std::unique_ptr<File>> CreatePreallocated(const std::string& path,
                                                   uint64_t size) override {
    files_[path] = std::make_shared<std::string>(size, '\0');
    return std::make_unique<MemoryFile>(files_[path]);
  }

  Result<std::unique_ptr<File>> Open(const std::string& path) override {
    if (const auto found = files_.find(path); found != files_.end()) {
      return std::make_unique<MemoryFile>(found->second);
    }
    Result<std::string> real = real_.ReadAll(path);
    if (!real) return std::unexpected(real.error());
    auto bytes = std::make_shared<std::string>(std::move(*real));
    files_[path] = bytes;
    return std::make_unique<MemoryFile>(std::move(bytes));
  }

  Status Remove(const std::string& path) override {
    files_.erase(path);
    return {};
  }

  Status Rename(const std::string& from, const std::string& to) override {
    const auto found = files_.find(from);
    if (found == files_.end())
      return std::unexpected(Error{Code::kNotFound, from + " is not there"});
    files_[to] = found->second;
    files_.erase(from);
    return {};
  }

  Status MakeDirectory(const std::string& /*path*/) override { return {}; }

  Result<std::vector<std::string>> List(const std::string& directory) const override {
    return real_.List(directory);
  }

  Result<PathFacts> Describe(const std::string& path) const override {
    if (!files_.contains(path)) return real_.Describe(path);
    return PathFacts{.kind = PathFacts::Kind::kRegular, .writable = true};
  }

  Result<DiskSpace> Space(const std::string& path) const override { return real_.Space(path); }

  Result<std::unique_ptr<File>> Lock(const std::string& path) override { return real_.Lock(path); }

  Status Link(const std::string& from, const std::string& to) override {
    if (const auto file = Open(from); !file) return std::unexpected(file.error());
    files_[to] = files_.at(from);
    return {};
  }

  Status Truncate(const std::string& path, uint64_t size) override {
    if (const auto file = Open(path); !file) return std::unexpected(file.error());
    files_.at(path)->resize(size);
    return {};
  }

  void MakePrivate(const std::string& /*path*/, IfAbsent /*if_absent*/) override {}

 private:
  Disk& real_ = SystemDisk();
  std::map<std::string, Bytes> files_;
};

}  // namespace

std::unique_ptr<Disk> MakeVolatileDisk() { return std::make_unique<VolatileDisk>(); }

}  // namespace storage
