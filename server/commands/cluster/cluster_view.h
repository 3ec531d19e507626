// The topology as clients of Redis Cluster see it: ranges of slots, each with the node to ask.
#pragma once

#include <cstdint>
#include <vector>

#include "server/api/shown_maps.h"
#include "server/api/topology.h"

namespace server::commands {

// Contiguous slots whose partitions have the same owner and the same replicas.
struct SlotRange {
  uint16_t first = 0;
  uint16_t last = 0;
  raft::NodeId owner = raft::kNobody;
  std::vector<raft::NodeId> followers;
};

// All ranges, ordered by slot. While a partition's leader or its address is unknown, one of its
// replicas is listed as the owner, or this node if no replica's address is known. Commands sent
// there wait or are redirected, whereas a gap in the map would make clients fail. Partitions
// without a placement are omitted.
std::vector<SlotRange> SlotRanges(const Topology& topology);

// The same owners as in SlotRanges, for a cluster that has formed.
ShownMap ShownMapOf(const Topology& topology, raft::NodeId node);

// The ranges of one owner, merged wherever they touch, whatever their followers are.
std::vector<SlotRange> RangesOf(const std::vector<SlotRange>& ranges, raft::NodeId owner);

struct SlotCounts {
  uint32_t assigned = 0;
  uint32_t ok = 0;
  uint32_t suspected = 0;  // Slots whose leader is unreachable from this node.
  uint32_t leaderless = 0;
};
SlotCounts CountSlots(const Topology& topology);

// True for this node, and for a connected peer with a known address.
bool IsReachable(const Topology& topology, const ClusterNode& node);

// Returns the node's config epoch, or 0 if it leads nothing. It rises with each leadership
// that the node gains and with each move of slots, so that GLIDE scans the node again.
uint64_t EpochOf(const Topology& topology, raft::NodeId node);

}  // namespace server::commands
