// The consistent hash ring: which nodes should hold which partition, and which of them should lead.
//
// Placement is a pure function of the nodes and the current replicas, so every node computes the
// same result whatever the order of its list. The result is the desired state. Each group's Raft
// configuration is the actual state.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace discovery {

struct RingNode {
  uint64_t id = 0;
  std::string zone;  // Empty when unknown.
  bool operator==(const RingNode&) const = default;
};

struct Placement {
  // For each partition its nodes, the preferred leader first, the others in ring order.
  std::vector<std::vector<uint64_t>> replicas;
  bool operator==(const Placement&) const = default;
};

// Places `partitions` on min(replication_factor, nodes) nodes each, so that
//  - the nodes of a partition are distinct, and in distinct zones if the zones have the capacity
//    (nodes without a zone never conflict);
//  - no node holds more than partitions * replicas / nodes replicas, rounded up, nor less than that
//    rounded down where zones allow it, but a twentieth more if that keeps all zones distinct;
//  - likewise no node is the preferred leader of more than partitions / nodes, rounded up;
//  - as few `present` replicas move as these rules require, and none if they already hold
//    (`present` is empty or has a row for each partition);
//  - a further call, with the result as `present`, changes nothing.
// Ids are distinct. Without nodes every partition has an empty list.
Placement Place(std::span<const RingNode> nodes, uint32_t partitions, uint32_t replication_factor,
                const Placement& present = {});

}  // namespace discovery
