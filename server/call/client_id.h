// Client ids that are unique in a cluster whose clients cannot choose their node.
#pragma once

#include <cstdint>

namespace server {

// An id is a counter below these bits, and a tag of the node above them. It stays below 2^53, so
// that JavaScript and Lua hold it exactly.
inline constexpr int kClientCounterBits = 32;

constexpr uint64_t ClientTagOfNode(uint64_t node) { return node % ((1 << 21) - 1) + 1; }
constexpr uint64_t ClientTagOf(uint64_t client) { return client >> kClientCounterBits; }

}  // namespace server
