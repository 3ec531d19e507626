// Names in a simulated cluster. A machine's seat, 1 to 9, is its network address. The node on it
// has its own name, which changes when the disk is replaced.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>

#include "server/partition/replica/replica_id.h"

namespace sim {

using Seat = uint64_t;

constexpr uint64_t kSeats = 16;
constexpr uint64_t kPortBase = 7000;  // A node's client port is this plus its seat.

constexpr raft::NodeId NodeIdAt(Seat seat, uint64_t tenant) {
  return (seat + kSeats * tenant) << 16;
}

// Accepts a node id or a replica id.
constexpr Seat SeatOf(raft::NodeId id) { return (server::NodeOf(id) >> 16) % kSeats; }

// 40 hexadecimal digits, as DataDirectory draws them.
inline std::string NameOf(raft::NodeId node) {
  char name[41];
  std::snprintf(name, sizeof name, "%016llx%024d", static_cast<unsigned long long>(node), 0);
  return name;
}

}  // namespace sim
