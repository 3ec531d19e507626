// One number says which messages, log entries and documents a node understands. A release that adds
// any raises it. Nodes announce their number, and the registry records the highest that all members
// speak. See docs/internals/membership.md.
#pragma once

#include <cstdint>

namespace server {

inline constexpr uint32_t kProtocolOf040 = 1;  // That release names no number.
inline constexpr uint32_t kProtocolVersion = 2;

}  // namespace server
