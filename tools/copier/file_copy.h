// Loads RDB files and append-only files into the new server.
#pragma once

#include <string>
#include <vector>

#include "server/transfer/redis/redis_files.h"
#include "tools/copier/keyspace.h"

namespace copier {

struct CheckedFile {
  bool has_commands = false;
  std::vector<std::string> warnings;
};
// Reads the whole file. An error names the file, the offset and the way out.
storage::Result<CheckedFile> CheckFile(const server::RedisFile& file, bool is_last,
                                       const Report& report);

// Checks all files before it writes anything.
void CopyFiles(const std::vector<server::RedisFile>& files, Keyspace& keyspace, Report& report);

}  // namespace copier
