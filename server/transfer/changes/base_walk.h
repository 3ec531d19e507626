// A walker over a base, with all that it refers to.
#pragma once

#include <string>
#include <vector>

#include "server/transfer/redis/rdb_walker.h"

namespace server {

struct BaseWalk {
  explicit BaseWalk(const storage::File& file) : input(file, progress) {}

  LoadProgress progress;
  FileInput input;
  const LoadOptions options{.memory = base::kUnlimitedMemory};
  std::vector<std::string> warnings;
  RdbWalker walker{input, options, warnings};
};

}  // namespace server
