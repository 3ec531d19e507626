// What a command that has found nothing to do waits for (BLPOP, XREAD BLOCK ...).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace server {

struct BlockRequest {
  std::vector<std::string> keys =
      {};                  // One of them has to change. Empty: the command does not wait.
  int64_t timeout_ms = 0;  // 0: for ever.
  std::vector<std::string> args = {};    // How it is to run then; empty: as it came.
  const std::string* changed = nullptr;  // It has waited already, and runs for this key.
};

}  // namespace server
