// A file that gets its name only when it is complete and on disk. Only its owner can read it.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "tools/administration/frame/failure.h"

namespace backup {

using administration::Fail;
using administration::Result;
using administration::Status;

// A failure with the text of errno.
std::unexpected<administration::Failure> SystemFailure(std::string_view verb,
                                                       std::string_view path);
Status WriteAll(int descriptor, std::string_view bytes, std::string_view path);

// The folder for files on their way to or from a remote: $TMPDIR, or /var/tmp.
std::string ScratchFolder();

class PendingFile {
 public:
  PendingFile() = default;
  PendingFile(const PendingFile&) = delete;
  PendingFile& operator=(const PendingFile&) = delete;
  ~PendingFile();

  // The file has no name if the file system allows it, so that even a kill leaves nothing behind.
  Status Create(const std::string& folder);
  // Writes to disk in small steps, because one large sync would stall a log on the same disk.
  Status Append(std::string_view bytes);
  Status Clear();
  // Syncs the file, and replaces `path`, which must be in the file's folder.
  Status Publish(const std::string& path);

  int descriptor() const { return descriptor_; }
  std::string path() const;  // Opens the file again, in this process only.

 private:
  int descriptor_ = -1;
  off_t size_ = 0;
  off_t started_size_ = 0;  // The part that is on its way to the disk, or there.
  std::string folder_;
  std::string temporary_path_;  // Empty while the file has no name.
};

}  // namespace backup
