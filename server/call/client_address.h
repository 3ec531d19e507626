// Where a client's connection lives on this node.
#pragma once

#include <cstdint>

namespace server {

struct ClientAddress {
  uint32_t shard = 0;
  uint64_t connection = 0;  // Its number there, which is never used again.
  bool operator==(const ClientAddress&) const = default;
};

}  // namespace server
