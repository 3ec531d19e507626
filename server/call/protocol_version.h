// One number says which messages, log entries and documents a node understands. A release that adds
// any raises it. Nodes announce their number, and the registry records the highest that all members
// speak. See docs/internals/membership.md.
#pragma once

#include <cstdint>

namespace server {

inline constexpr uint32_t kProtocolOf040 = 1;  // That release names no number.
inline constexpr uint32_t kProtocolOf050 = 2;
inline constexpr uint32_t kProtocolVersion = kProtocolOf050;

// A cluster that began before 0.4.0 may lack some features of that release. No node serves until
// the cluster has adopted them.
constexpr bool LacksFeatures(uint32_t protocol_version) {
  return protocol_version < kProtocolOf040;
}

}  // namespace server
