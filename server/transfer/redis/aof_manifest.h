// The manifest of a multi-part append-only file (Redis 7). Each line describes one file:
//
//   file appendonly.aof.1.base.rdb seq 1 type b
//
// The type is b (base), i (incremental) or h (history, which a rewrite has made obsolete).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "storage/result.h"

namespace server {

// Returns the names of the files to load, in order. No name contains a directory.
storage::Result<std::vector<std::string>> ParseAofManifest(std::string_view text);

}  // namespace server
