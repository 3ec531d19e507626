// Converts a registry into the inputs of the hash ring.
#pragma once

#include <algorithm>
#include <unordered_map>
#include <vector>

#include "discovery/ring.h"
#include "server/cluster/membership/registry.h"

namespace server {

// How many voters the control group should have.
constexpr uint32_t ControlVoters(size_t nodes) {
  // An even number of voters tolerates no more failures than one voter fewer.
  const size_t most = std::min(nodes, kControlVotersMax);
  return static_cast<uint32_t>(most % 2 == 0 && most > 0 ? most - 1 : most);
}

// Returns the active node at this ring position, or kNobody.
inline raft::NodeId NodeOnSeat(const Registry& registry, raft::NodeId seat) {
  for (const RegistryNode& node : registry.nodes) {
    if (node.state == RegistryNode::State::kActive && node.seat == seat) return node.id();
  }
  return raft::kNobody;
}

// Returns the nodes that may hold replicas, except `without`.
inline std::vector<discovery::RingNode> RingOf(const Registry& registry,
                                               raft::NodeId without = raft::kNobody) {
  std::vector<discovery::RingNode> ring;
  for (const RegistryNode& node : registry.nodes) {
    const bool counts = node.state == RegistryNode::State::kActive && node.id() != without;
    if (counts) ring.push_back({node.seat, node.zone});
  }
  return ring;
}

// Returns the ring positions of each partition's replicas. A replaced node shares its position with
// its replacement.
inline discovery::Placement SeatsOf(const Registry& registry) {
  std::unordered_map<raft::NodeId, uint64_t> seat_of;
  for (const RegistryNode& node : registry.nodes) seat_of[node.id()] = node.seat;
  discovery::Placement placement;
  for (const GroupPlacement& place : registry.placements) {
    std::vector<uint64_t>& seats = placement.replicas.emplace_back();
    for (const raft::NodeId replica : place.replicas) seats.push_back(seat_of[NodeOf(replica)]);
  }
  return placement;
}

}  // namespace server
