#include "server/commands/cluster/cluster_view.h"

#include <algorithm>
#include <map>
#include <set>

#include "discovery/partition_map.h"

namespace server::commands {
namespace {

bool IsReachable(const Topology& topology, raft::NodeId id) {
  const ClusterNode* node = topology.Find(id);
  return node != nullptr && commands::IsReachable(topology, *node);
}

// Whether clients can be sent to the node. They already know the address of this node.
bool HasAddress(const Topology& topology, raft::NodeId id) {
  const ClusterNode* node = topology.Find(id);
  return node != nullptr && (id == topology.self || node->has_address());
}

// A node that starts reports that it is behind until it accepts clients.
bool SurelyAcceptsClients(const Topology& topology, raft::NodeId id) {
  return IsReachable(topology, id) && topology.Find(id)->unfit < Unfit::kBehind;
}

raft::NodeId OwnerOf(const Topology& topology, const PartitionPlacement& placement) {
  if (HasAddress(topology, placement.leader)) return placement.leader;
  for (const raft::NodeId replica : placement.replicas) {
    if (SurelyAcceptsClients(topology, replica)) return replica;
  }
  for (const raft::NodeId replica : placement.replicas) {
    if (IsReachable(topology, replica)) return replica;
  }
  for (const raft::NodeId replica : placement.replicas) {
    if (HasAddress(topology, replica)) return replica;
  }
  return placement.replicas.empty() ? raft::kNobody : topology.self;
}

bool Continues(const SlotRange& range, const SlotRange& next) {
  return range.last + 1 == next.first && range.owner == next.owner;
}

}  // namespace

bool IsReachable(const Topology& topology, const ClusterNode& node) {
  return node.id == topology.self || (node.connected && node.has_address());
}

std::vector<SlotRange> SlotRanges(const Topology& topology) {
  std::vector<SlotRange> ranges;
  if (!topology.formed || topology.partitions.empty()) return ranges;
  std::map<uint16_t, uint16_t> last_slots;  // By the first slot.
  for (uint32_t partition = 0; partition < topology.map.partitions(); ++partition) {
    for (const auto& [first, last] : topology.map.SlotsOf(partition).ranges())
      last_slots[first] = last;
  }
  for (const auto& [first, last] : last_slots) {
    const PartitionPlacement& placement = topology.partitions[topology.map.PartitionOf(first)];
    SlotRange range{first, last, OwnerOf(topology, placement), {}};
    if (topology.Find(range.owner) == nullptr) continue;
    for (const raft::NodeId replica : placement.replicas) {
      if (replica != range.owner) range.followers.push_back(replica);
    }
    const bool joins = !ranges.empty() && Continues(ranges.back(), range) &&
                       ranges.back().followers == range.followers;
    if (joins) {
      ranges.back().last = range.last;
    } else {
      ranges.push_back(std::move(range));
    }
  }
  return ranges;
}

ShownMap ShownMapOf(const Topology& topology, raft::NodeId node) {
  ShownMap shown{.own = {}, .others = {}, .has_all_leaders = !topology.partitions.empty()};
  std::set<raft::NodeId> masters;
  for (uint32_t id = 0; id < topology.map.partitions() && id < topology.partitions.size(); ++id) {
    const discovery::SlotSet& slots = topology.map.SlotsOf(id);
    if (slots.empty()) continue;
    const raft::NodeId owner = OwnerOf(topology, topology.partitions[id]);
    if (owner == raft::kNobody || owner != topology.partitions[id].leader)
      shown.has_all_leaders = false;
    if (owner == node) {
      shown.own = shown.own.With(slots);
    } else if (owner != raft::kNobody) {
      masters.insert(owner);
    }
  }
  shown.others.assign(masters.begin(), masters.end());
  return shown;
}

std::vector<SlotRange> RangesOf(const std::vector<SlotRange>& ranges, raft::NodeId owner) {
  std::vector<SlotRange> own;
  for (const SlotRange& range : ranges) {
    if (range.owner != owner) continue;
    if (!own.empty() && Continues(own.back(), range)) {
      own.back().last = range.last;
    } else {
      own.push_back({range.first, range.last, owner, {}});
    }
  }
  return own;
}

SlotCounts CountSlots(const Topology& topology) {
  SlotCounts counts;
  if (!topology.formed || topology.partitions.empty()) return counts;
  for (uint32_t partition = 0; partition < topology.map.partitions(); ++partition) {
    const PartitionPlacement& placement = topology.partitions[partition];
    const uint32_t slots = topology.map.SlotsOf(partition).size();
    counts.assigned += slots;
    if (placement.leader == raft::kNobody) {
      counts.leaderless += slots;
    } else if (!IsReachable(topology, placement.leader)) {
      counts.suspected += slots;
    } else {
      counts.ok += slots;
    }
  }
  return counts;
}

uint64_t EpochOf(const Topology& topology, raft::NodeId node) {
  uint64_t epoch = 0;
  for (const PartitionPlacement& placement : topology.partitions) {
    if (placement.leader == node) epoch += placement.term + topology.map.version();
  }
  return epoch;
}

}  // namespace server::commands
