#pragma once

#include <cstdint>
#include <string>

namespace server {

// The value of `replicaof`.
struct MasterAddress {
  std::string host;
  uint16_t port = 0;
  bool operator==(const MasterAddress&) const = default;
};

}  // namespace server
