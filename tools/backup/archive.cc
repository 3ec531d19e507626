#include "tools/backup/archive.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "storage/disk/file.h"

namespace backup {

bool IsRemote(std::string_view path) { return path.find(':') < path.find('/'); }

bool IsLocalFolder(const std::string& path) {
  struct stat facts {};
  return stat(path.c_str(), &facts) == 0 && S_ISDIR(facts.st_mode);
}

std::pair<std::string, std::string> SplitPath(const std::string& path) {
  size_t end = path.rfind('/');
  if (end == std::string::npos) end = path.rfind(':');
  if (end == std::string::npos) return {".", path};
  return {path.substr(0, end + 1), path.substr(end + 1)};
}

std::string DatedName(std::string_view series, std::time_t time) {
  std::tm parts{};
  gmtime_r(&time, &parts);
  char text[32];
  const size_t size = std::strftime(text, sizeof(text), "-%Y%m%dT%H%M%SZ.rdb", &parts);
  return std::string(series).append(text, size);
}

bool IsDatedName(std::string_view series, std::string_view name) {
  constexpr std::string_view kPattern = "-########T######Z.rdb";
  return name.starts_with(series) &&
         std::ranges::equal(name.substr(series.size()), kPattern, [](char given, char wanted) {
           return wanted == '#' ? given >= '0' && given <= '9' : given == wanted;
         });
}

std::string Archive::PathOf(std::string_view name) const {
  const bool is_separated = folder_.ends_with('/') || (IsRemote(folder_) && folder_.ends_with(':'));
  return folder_ + (is_separated ? "" : "/") + std::string(name);
}

Status Archive::MakeFolder() const {
  if (IsRemote(folder_)) return Rclone({"mkdir", "--", folder_});
  const storage::Status made = storage::SystemDisk().MakeDirectory(folder_);
  return made ? Status() : Fail(made.error().what);
}

Status Archive::Begin(PendingFile& file) const {
  if (!IsRemote(folder_)) return file.Create(folder_);
  // A missing rclone should be noticed before the cluster has done the work.
  if (Status runs = Rclone({"version"}); !runs) return runs;
  return file.Create(ScratchFolder());
}

// Some remotes show a file while it is uploaded, so it gets its name afterwards.
Status Archive::Store(PendingFile& file, const std::string& name) const {
  if (!IsRemote(folder_)) return file.Publish(PathOf(name));
  const off_t size = lseek(file.descriptor(), 0, SEEK_END);
  if (size < 0 || lseek(file.descriptor(), 0, SEEK_SET) != 0)
    return SystemFailure("read a file in", ScratchFolder());
  const std::string partial = PathOf(name + ".partial");
  Status sent = Rclone({"rcat", "--size", std::to_string(size), "--", partial}, file.descriptor());
  return sent ? Rclone({"moveto", "--ignore-times", "--", partial, PathOf(name)}) : sent;
}

Result<std::string> Archive::Fetch(const std::string& name, PendingFile& copy) const {
  if (!IsRemote(folder_)) return PathOf(name);
  Status status = copy.Create(ScratchFolder());
  if (status) status = Rclone({"cat", "--", PathOf(name)}, -1, copy.descriptor());
  if (!status) return std::unexpected(status.error());
  if (lseek(copy.descriptor(), 0, SEEK_END) == 0)
    return Fail(PathOf(name) + " is missing or empty");
  return copy.path();
}

Result<std::string> Archive::FetchAll(std::span<const std::string> names,
                                      const std::string& scratch) const {
  if (!IsRemote(folder_)) return folder_;
  const Status status = RcloneOnFiles({"copy", "--transfers", "16", "--", folder_, scratch}, names);
  if (!status) return std::unexpected(status.error());
  return scratch;
}

Result<std::vector<std::string>> Archive::ListAll() const {
  if (IsRemote(folder_)) return ListRemote();
  auto listed = storage::SystemDisk().List(folder_);
  if (!listed) return Fail(listed.error().what);
  return std::move(*listed);
}

Result<std::vector<std::string>> Archive::List(std::string_view series) const {
  Result<std::vector<std::string>> names = ListAll();
  if (!names) return names;
  std::erase_if(*names, [&](const std::string& name) { return !IsDatedName(series, name); });
  std::ranges::sort(*names);
  return names;
}

Result<std::vector<std::string>> Archive::ListRemote() const {
  constexpr off_t kListingBytesMax = 256 << 20;
  PendingFile listing;
  Status status = listing.Create(ScratchFolder());
  if (status) status = Rclone({"lsf", "--files-only", "--", folder_}, -1, listing.descriptor());
  if (!status) return std::unexpected(status.error());
  const off_t size = lseek(listing.descriptor(), 0, SEEK_END);
  if (size < 0 || size > kListingBytesMax) return Fail(folder_ + " holds too many files to list");
  std::string text(static_cast<size_t>(size), '\0');
  if (pread(listing.descriptor(), text.data(), text.size(), 0) != size)
    return SystemFailure("read the listing of", folder_);
  std::vector<std::string> names;
  for (size_t at = 0, end = 0; (end = text.find('\n', at)) != std::string::npos; at = end + 1)
    names.push_back(text.substr(at, end - at));
  return names;
}

Status Archive::Remove(const std::string& name) const {
  if (IsRemote(folder_)) return Rclone({"deletefile", "--", PathOf(name)});
  return unlink(PathOf(name).c_str()) == 0 ? Status() : SystemFailure("delete", PathOf(name));
}

Status Archive::RemoveAll(std::span<const std::string> names) const {
  if (IsRemote(folder_)) return RcloneOnFiles({"delete", "--", folder_}, names);
  Status status;
  for (size_t i = 0; i < names.size() && status; ++i) status = Remove(names[i]);
  return status;
}

Status Archive::RcloneOnFiles(std::vector<std::string> arguments,
                              std::span<const std::string> names) const {
  if (names.empty()) return {};
  std::string lines;
  for (const std::string& name : names) lines += name + "\n";
  PendingFile list;
  Status status = list.Create(ScratchFolder());
  if (status) status = list.Append(lines);
  if (!status) return status;
  if (lseek(list.descriptor(), 0, SEEK_SET) != 0)
    return SystemFailure("read a file in", ScratchFolder());
  arguments.insert(arguments.begin() + 1, {"--files-from-raw", "-"});
  return Rclone(std::move(arguments), list.descriptor());
}

Status Archive::Rclone(std::vector<std::string> arguments, int input, int output) const {
  arguments.insert(arguments.begin(), rclone_);
  std::vector<char*> words;
  for (std::string& argument : arguments) words.push_back(argument.data());
  words.push_back(nullptr);

  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (const auto& [from, to] : {std::pair(input, STDIN_FILENO), {output, STDOUT_FILENO}}) {
    from < 0 ? posix_spawn_file_actions_addopen(&actions, to, "/dev/null", O_RDWR, 0)
             : posix_spawn_file_actions_adddup2(&actions, from, to);
  }
  pid_t child = 0;
  const int error = posix_spawnp(&child, rclone_.c_str(), &actions, nullptr, words.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) {
    return Fail(folder_ + " names a remote, but " + rclone_ + " cannot be run: " +
                std::strerror(error) + ". Install rclone, or name it with --rclone. Write ./ " +
                "before a local name that contains a colon.");
  }
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return SystemFailure("wait for", rclone_);
  }
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return {};
  return Fail("rclone " + arguments[1] + " failed for " + folder_ +
              "; see its messages above. For a local path with a colon, begin it with ./");
}

}  // namespace backup
