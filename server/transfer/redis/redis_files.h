// Opens the files that a path to Redis's data stands for.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "storage/disk/file.h"

namespace server {

struct RedisFile {
  std::string name;  // For messages.
  std::unique_ptr<storage::File> file;
  bool is_aof = false;  // If false, the contents decide.
};

// `path` is an RDB file, an append-only file, a manifest, or a directory with one manifest. Returns
// the files in loading order. They are all opened first, so that a concurrent rewrite cannot remove
// one of them.
storage::Result<std::vector<RedisFile>> OpenRedisFiles(const std::string& path);

}  // namespace server
