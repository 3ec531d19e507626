// The wait that a blocking command (BLPOP, XREAD BLOCK ...) requests when it finds no data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace server {

struct BlockRequest {
  // Waits until one changes. Empty: does not block.
  std::vector<std::string> keys = {};
  int64_t timeout_ms = 0;                // 0: no timeout.
  std::vector<std::string> args = {};    // For the retry. Empty: the original arguments.
  const std::string* changed = nullptr;  // Set on a retry: the key that changed.
};

}  // namespace server
