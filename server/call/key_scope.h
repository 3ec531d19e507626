// Which keys one command, transaction or script may combine.
#pragma once

#include <cstdint>

#include "discovery/partition_map.h"

namespace server {

enum class KeyScope : uint8_t {
  kSlot,       // The rule of Redis Cluster.
  kPartition,  // The node forwards, so its clients need not know slots.
  kAll,        // One partition holds every key, as on a single server.
};

constexpr KeyScope ScopeInCluster(bool forwards, uint32_t partitions) {
  if (!forwards) return KeyScope::kSlot;
  return partitions == 1 ? KeyScope::kAll : KeyScope::kPartition;
}

inline bool MayCombine(KeyScope scope, const discovery::PartitionMap& map, uint16_t slot,
                       uint16_t other) {
  if (slot == other) return true;
  return scope != KeyScope::kSlot && map.PartitionOf(slot) == map.PartitionOf(other);
}

}  // namespace server
