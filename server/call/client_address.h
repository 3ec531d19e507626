// Identifies a client's connection on this node.
#pragma once

#include <cstdint>

namespace server {

struct ClientAddress {
  uint32_t shard = 0;
  uint64_t connection = 0;  // Unique within the shard, and never reused.
  bool operator==(const ClientAddress&) const = default;
};

}  // namespace server
