// How nodes and their replicas are numbered.
//
// A replica that may have lost its vote or acknowledged entries is re-created under a new Raft id.
// Under the old id it could vote twice, or help elect a leader that lacks committed entries. A
// replica's id is its node's id with the replica's generation in the low 16 bits. Only a group's
// founders have generation 0, and no generation is used twice for the same node and partition.
#pragma once

#include <cstdint>

#include "raft/core/types.h"

namespace server {

// The group that keeps the registry: an id that no partition of keys can have.
inline constexpr uint32_t kControlGroup = 16384;

using Generation = uint16_t;

inline constexpr raft::NodeId kGenerationMask = 0xffff;

constexpr raft::NodeId NodeOf(raft::NodeId replica) { return replica & ~kGenerationMask; }
constexpr Generation GenerationOf(raft::NodeId replica) {
  return static_cast<Generation>(replica & kGenerationMask);
}
// `node` may also be another replica of the node.
constexpr raft::NodeId ReplicaIdOf(raft::NodeId node, Generation generation) {
  return NodeOf(node) | generation;
}

}  // namespace server
