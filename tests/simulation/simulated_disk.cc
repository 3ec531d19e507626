// The operations of the simulated disk and their injected errors.
#include "tests/simulation/simulated_disk.h"

#include <algorithm>
#include <cerrno>
#include <optional>

#include "tests/simulation/uncounted.h"

namespace sim {
namespace {

using storage::Code;
using storage::Error;
using storage::Result;
using storage::Status;

constexpr uint64_t kMillion = 1'000'000;

Status Failed(Code code, std::string_view operation, const std::string& path) {
  const char* why = code == Code::kNoSpace ? ": no space left (simulated)" : ": EIO (simulated)";
  return std::unexpected(Error{code, std::string(operation) + " " + path + why,
                               code == Code::kNoSpace ? ENOSPC : EIO});
}

std::unexpected<Error> NoSuchPath(const std::string& path) {
  return std::unexpected(Error{Code::kNotFound, path + " is not there", ENOENT});
}

}  // namespace

class SimulatedDisk::SimulatedFile : public storage::File {
 public:
  SimulatedFile(SimulatedDisk& disk, std::string path, std::shared_ptr<Content> content)
      : disk_(disk), path_(std::move(path)), content_(std::move(content)) {}

  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    return disk_.Write(*content_, path_, offset, bytes);
  }
  Status SyncData() override { return disk_.Sync(*content_, path_); }
  Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    return disk_.Read(*content_, path_, offset, out, size);
  }
  Result<uint64_t> Size() const override { return content_->live.size(); }

 private:
  SimulatedDisk& disk_;
  std::string path_;
  std::shared_ptr<Content> content_;
};

Status SimulatedDisk::Check(std::string_view operation, const std::string& path) const {
  if (power_is_off_) return Failed(Code::kIo, operation, path);
  if (!fault_) return {};
  if (const std::optional<Error> error = fault_(operation, path)) return std::unexpected(*error);
  return {};
}

// Begins a modifying operation. Power can fail only during these.
Result<SimulatedDisk::Fate> SimulatedDisk::Begin(std::string_view operation,
                                                 const std::string& path) {
  if (Status status = Check(operation, path); !status) return std::unexpected(status.error());
  if (power_lasts_ == 0) return Fate::kFine;
  if (--power_lasts_ > 0) return Fate::kFine;
  power_is_off_ = true;
  ++counts_.cut_changes;
  return Fate::kPowerGoes;
}

bool SimulatedDisk::Happens(uint64_t& next, uint32_t ppm) {
  if (next > 0) {
    if (next != DiskFaults::kForEver) --next;
    return true;
  }
  return ppm > 0 && random_.Below(kMillion) < ppm;
}

void SimulatedDisk::Store(Content& content, uint64_t offset, std::string_view bytes) {
  const Uncounted uncounted;
  content.live.Write(offset, bytes);
  content.modified = ++changes_;
  counts_.bytes_written += bytes.size();
  content.unsynced.emplace_back(offset, bytes);
  std::erase_if(content.unreadable,
                [&](const Extent& bad) {  // The drive remaps the sector.
                  return offset < bad.end && bad.begin < offset + bytes.size();
                });
}

Status SimulatedDisk::Write(Content& content, const std::string& path, uint64_t offset,
                            std::string_view bytes) {
  const Result<Fate> fate = Begin("write", path);
  if (!fate) return std::unexpected(fate.error());
  ++counts_.writes;
  const std::string_view beginning = bytes.substr(0, random_.Below(bytes.size() + 1));
  if (*fate == Fate::kPowerGoes) {
    Store(content, offset, bytes);  // The crash decides how much of it survives.
    return Failed(Code::kIo, "write", path);
  }
  if (faults_.no_space_to_write) {
    ++counts_.no_space;
    Store(content, offset, beginning);
    return Failed(Code::kNoSpace, "write", path);
  }
  if (Happens(faults_.write_errors, faults_.write_error_ppm)) {
    ++counts_.write_errors;
    Store(content, offset, beginning);
    return Failed(Code::kIo, "write", path);
  }
  Store(content, offset, bytes);
  return {};
}

// Makes all or some unsynced writes durable and forgets the rest.
void SimulatedDisk::Settle(Content& content, bool all) {
  const Uncounted uncounted;
  bool dropped = false;
  std::vector<Extent> newest;
  for (const auto& [offset, bytes] : content.unsynced) {
    if (!all && random_.Percent(50)) {
      dropped = true;
      continue;
    }
    content.platter.Write(offset, bytes);
    newest.push_back({offset, offset + bytes.size()});
    if (content.written.end == 0) content.written = newest.back();
    content.written.begin = std::min(content.written.begin, offset);
    content.written.end = std::max(content.written.end, offset + bytes.size());
  }
  content.unsynced.clear();
  if (!newest.empty()) content.newest = std::move(newest);
  if (dropped) ++counts_.syncs_dropped;
}

Status SimulatedDisk::Sync(Content& content, const std::string& path) {
  const Result<Fate> fate = Begin("sync", path);
  if (!fate) return std::unexpected(fate.error());
  ++counts_.syncs;
  if (*fate == Fate::kPowerGoes) return Failed(Code::kIo, "sync", path);
  if (Happens(faults_.sync_errors, faults_.sync_error_ppm)) {
    ++counts_.sync_errors;
    Settle(content, /*all=*/false);
    return Failed(Code::kIo, "sync", path);
  }
  Settle(content, /*all=*/true);
  return {};
}

Result<size_t> SimulatedDisk::Read(const Content& content, const std::string& path, uint64_t offset,
                                   char* out, size_t size) {
  if (Status status = Check("read", path); !status) return std::unexpected(status.error());
  if (offset >= content.live.size()) return size_t{0};
  const size_t count = std::min<size_t>(size, content.live.size() - offset);
  const bool bad = std::any_of(
      content.unreadable.begin(), content.unreadable.end(),
      [&](const Extent& extent) { return offset < extent.end && extent.begin < offset + count; });
  const bool is_named =
      !faults_.unreadable_path.empty() && path.find(faults_.unreadable_path) != std::string::npos;
  if (bad || is_named || Happens(faults_.read_errors, faults_.read_error_ppm)) {
    ++counts_.read_errors;
    return std::unexpected(Failed(Code::kIo, "read", path).error());
  }
  content.live.Read(offset, out, count);
  uint64_t none = 0;
  if (count > 0 && Happens(none, faults_.read_flip_ppm)) {
    ++counts_.reads_flipped;
    char& byte = out[random_.Below(count)];
    byte = static_cast<char>(byte ^ (1 << random_.Below(8)));
  }
  return count;
}

Result<std::unique_ptr<storage::File>> SimulatedDisk::CreatePreallocated(const std::string& path,
                                                                         uint64_t size) {
  const Uncounted uncounted;
  const Result<Fate> fate = Begin("create", path);
  if (!fate) return std::unexpected(fate.error());
  if (faults_.no_space_to_create) {
    ++counts_.no_space;
    files_.erase(path);  // The file was being replaced.
    return std::unexpected(Failed(Code::kNoSpace, "create", path).error());
  }
  const bool power_goes = *fate == Fate::kPowerGoes;
  if (power_goes && random_.Percent(50)) {
    return std::unexpected(Failed(Code::kIo, "create", path).error());
  }
  auto content = std::make_shared<Content>();
  content->live.Resize(power_goes ? random_.Below(size + 1) : size);
  content->platter = content->live;
  content->inode = content->modified = ++changes_;
  files_[path] = content;
  AddParents(path);
  if (power_goes) return std::unexpected(Failed(Code::kIo, "create", path).error());
  return std::make_unique<SimulatedFile>(*this, path, content);
}

Result<std::unique_ptr<storage::File>> SimulatedDisk::Open(const std::string& path) {
  if (Status status = Check("open", path); !status) return std::unexpected(status.error());
  const auto found = files_.find(path);
  if (found == files_.end()) return NoSuchPath(path);
  return std::make_unique<SimulatedFile>(*this, path, found->second);
}

Status SimulatedDisk::Remove(const std::string& path) {
  const Result<Fate> fate = Begin("remove", path);
  if (!fate) return std::unexpected(fate.error());
  const bool power_goes = *fate == Fate::kPowerGoes;
  if (power_goes && random_.Percent(50)) return Failed(Code::kIo, "remove", path);
  if (files_.erase(path) == 0) return NoSuchPath(path);
  return power_goes ? Failed(Code::kIo, "remove", path) : Status();
}

Status SimulatedDisk::Rename(const std::string& from, const std::string& to) {
  const Result<Fate> fate = Begin("rename", to);
  if (!fate) return std::unexpected(fate.error());
  const bool power_goes = *fate == Fate::kPowerGoes;
  if (power_goes && random_.Percent(50)) return Failed(Code::kIo, "rename", to);
  if (const auto file = files_.extract(from)) {
    files_[to] = file.mapped();
  } else if (Status status = RenameDirectory(from, to); !status) {
    return status;
  }
  AddParents(to);
  return power_goes ? Failed(Code::kIo, "rename", to) : Status();
}

// As rename(2), replaces only an empty directory.
Status SimulatedDisk::RenameDirectory(const std::string& from, const std::string& to) {
  if (!directories_.contains(from)) return NoSuchPath(from);
  if (files_.contains(to) || !NamesIn(to).empty())
    return std::unexpected(Error{Code::kIo, to + " is not an empty directory", ENOTEMPTY});
  const auto renamed = [&](const std::string& path) {
    return path == from || path.starts_with(from + "/") ? to + path.substr(from.size()) : path;
  };
  for (const auto& [path, content] : std::exchange(files_, {})) files_[renamed(path)] = content;
  for (const std::string& path : std::exchange(directories_, {}))
    directories_.insert(renamed(path));
  return {};
}

void SimulatedDisk::AddParents(const std::string& path) {
  for (size_t end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1))
    directories_.insert(path.substr(0, end));
}

Status SimulatedDisk::MakeDirectory(const std::string& path) {
  if (power_is_off_) return Failed(Code::kIo, "make directory", path);
  AddParents(path + "/");
  return {};
}

Result<std::vector<std::string>> SimulatedDisk::List(const std::string& directory) const {
  if (Status status = Check("list", directory); !status) return std::unexpected(status.error());
  return NamesIn(directory);
}

std::vector<std::string> SimulatedDisk::NamesIn(const std::string& directory) const {
  std::vector<std::string> names;
  const std::string prefix = directory + "/";
  const auto add = [&](const std::string& path) {
    if (path != prefix && path.starts_with(prefix) && path.rfind('/') == directory.size())
      names.push_back(path.substr(prefix.size()));
  };
  for (const auto& [path, content] : files_) add(path);
  for (const std::string& path : directories_) add(path);
  std::sort(names.begin(), names.end());
  return names;
}

Result<storage::PathFacts> SimulatedDisk::Describe(const std::string& path) const {
  using storage::PathFacts;
  if (directories_.contains(path))
    return PathFacts{.kind = PathFacts::Kind::kDirectory, .writable = true};
  const auto found = files_.find(path);
  if (found == files_.end()) return NoSuchPath(path);
  const auto modified = static_cast<int64_t>(found->second->modified);
  return PathFacts{.kind = PathFacts::Kind::kRegular,
                   .writable = true,
                   .modified_ns = modified,
                   .changed_ns = modified,
                   .identity = {0, found->second->inode}};
}

Result<storage::DiskSpace> SimulatedDisk::Space(const std::string&) const {
  constexpr uint64_t kCapacityBytes = uint64_t{1} << 40;
  const uint64_t free_bytes = faults_.no_space_to_create ? 0 : kCapacityBytes;
  return storage::DiskSpace{kCapacityBytes, free_bytes, free_bytes};
}

Result<std::unique_ptr<storage::File>> SimulatedDisk::Lock(const std::string& path) {
  return std::make_unique<SimulatedFile>(*this, path, std::make_shared<Content>());
}

Status SimulatedDisk::Link(const std::string& from, const std::string& to) {
  if (Status status = Check("link", to); !status) return status;
  if (!files_.contains(from)) return NoSuchPath(from);
  if (Exists(to)) return std::unexpected(Error{Code::kIo, to + " exists", EEXIST});
  files_[to] = files_.at(from);
  AddParents(to);
  return {};
}

Status SimulatedDisk::Truncate(const std::string& path, uint64_t size) {
  const Uncounted uncounted;
  if (Status status = Check("truncate", path); !status) return status;
  if (!files_.contains(path)) return NoSuchPath(path);
  Content& content = *files_.at(path);
  content.live.Resize(size);
  content.platter.Resize(size);
  std::erase_if(content.unsynced, [&](const auto& write) { return write.first >= size; });
  for (auto& [offset, bytes] : content.unsynced)
    bytes.resize(std::min(bytes.size(), size - offset));
  content.modified = ++changes_;
  return {};
}

}  // namespace sim
