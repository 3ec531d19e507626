// An operator's request to change the number of partitions or of replicas.
#pragma once

#include <cstdint>

namespace server {

struct ResizeRequest {
  enum class Kind : uint8_t {
    kPartitions,
    kAutomatic,  // It has no value.
    kIsolate,    // The value is a slot.
    kRejoin,     // Reverses kIsolate.
    kReplicationFactor,
  };

  Kind kind = Kind::kPartitions;
  uint32_t value = 0;
  // The Sizing::serial to which it applies. A delayed announcement thus cannot undo a later
  // request.
  uint64_t serial = 0;
  bool operator==(const ResizeRequest&) const = default;
};

}  // namespace server
