// A folder that holds backups: on this machine, or on a remote that rclone reaches.
#pragma once

#include <ctime>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/backup/pending_file.h"

namespace backup {

// As for rclone, a path names a remote if it has a colon before its first slash.
bool IsRemote(std::string_view path);
bool IsLocalFolder(const std::string& path);
// Returns the folder and the file's name.
std::pair<std::string, std::string> SplitPath(const std::string& path);

// "<series>-20261227T080000Z.rdb", in UTC. These names sort by time.
std::string DatedName(std::string_view series, std::time_t time);
bool IsDatedName(std::string_view series, std::string_view name);

class Archive {
 public:
  Archive(std::string folder, std::string rclone)
      : folder_(std::move(folder)), rclone_(std::move(rclone)) {}

  std::string PathOf(std::string_view name) const;
  bool is_remote() const { return IsRemote(folder_); }
  Status MakeFolder() const;

  // Creates a file that Store can take.
  Status Begin(PendingFile& file) const;
  Status Store(PendingFile& file, const std::string& name) const;
  // Returns a local path to read. The file of a remote is copied into `copy`.
  Result<std::string> Fetch(const std::string& name, PendingFile& copy) const;

  // Makes these files readable in one local folder, and returns that. Those of a remote are copied
  // into `scratch`, several at once.
  Result<std::string> FetchAll(std::span<const std::string> names,
                               const std::string& scratch) const;

  Result<std::vector<std::string>> ListAll() const;
  // The dated names of a series, oldest first.
  Result<std::vector<std::string>> List(std::string_view series) const;
  Status Remove(const std::string& name) const;
  Status RemoveAll(std::span<const std::string> names) const;

 private:
  // Runs rclone without a shell. A descriptor of -1 stands for /dev/null.
  Status Rclone(std::vector<std::string> arguments, int input = -1, int output = -1) const;
  Status RcloneOnFiles(std::vector<std::string> arguments,
                       std::span<const std::string> names) const;
  Result<std::vector<std::string>> ListRemote() const;

  std::string folder_;
  std::string rclone_;
};

}  // namespace backup
