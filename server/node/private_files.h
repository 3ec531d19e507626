// Keeps the files that hold a cluster's key from the machine's other users. A file system without
// permissions is no error.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <string>

namespace server {

// For a file or a directory, which may be absent.
inline void MakePrivate(const std::string& path) {
  struct stat facts {};
  if (stat(path.c_str(), &facts) == 0) (void)chmod(path.c_str(), facts.st_mode & 07700U);
}

// Call it before the file is written, so that the file is never readable by others.
inline void CreatePrivate(const std::string& path) {
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (file >= 0) close(file);
  MakePrivate(path);
}

}  // namespace server
