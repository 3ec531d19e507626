#include "discovery/ring.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/random.h"
#include "discovery/matching.h"

namespace discovery {
namespace {

// Enough to even out each node's arcs. More would only cost time.
constexpr uint32_t kVirtualNodes = 160;

// Walks the ring once from each partition's point, and records where it first meets each node. All
// versions must use the same hash and constants: changing them moves all partitions.
std::vector<Meeting> WalkRing(std::span<const RingNode> nodes, uint32_t partitions) {
  std::vector<std::pair<uint64_t, uint32_t>> ring;
  ring.reserve(nodes.size() * kVirtualNodes);
  for (uint32_t n = 0; n < nodes.size(); ++n) {
    for (uint32_t v = 0; v < kVirtualNodes; ++v) {
      ring.emplace_back(base::MixBits(base::MixBits(nodes[n].id) + v), n);
    }
  }
  std::ranges::sort(ring);

  std::vector<Meeting> meetings;
  meetings.reserve(nodes.size() * partitions);
  std::vector<uint32_t> met_by(nodes.size(), partitions);
  for (uint32_t p = 0; p < partitions; ++p) {
    const uint64_t point = base::MixBits(~uint64_t{p});
    size_t at = static_cast<size_t>(std::ranges::lower_bound(ring, std::pair(point, uint32_t{0})) -
                                    ring.begin());
    for (size_t met = 0; met < nodes.size(); ++at) {
      const auto& [position, node] = ring[at % ring.size()];
      if (met_by[node] == p) continue;
      met_by[node] = p;
      ++met;
      meetings.push_back({.distance = position - point, .node = node, .partition = p});
    }
  }
  return meetings;
}

// Numbers the zones; a node whose zone is unknown is a zone of its own.
std::vector<uint32_t> NumberZones(std::span<const RingNode> nodes) {
  std::vector<uint32_t> zones;
  for (uint32_t n = 0; n < nodes.size(); ++n) {
    uint32_t zone = n;
    for (uint32_t m = 0; m < n && !nodes[n].zone.empty(); ++m) {
      if (nodes[m].zone == nodes[n].zone) {
        zone = zones[m];
        break;
      }
    }
    zones.push_back(zone);
  }
  return zones;
}

// Converts ids to node numbers, and omits nodes that have left the ring.
NodesOfPartitions NumbersOf(const Placement& present, std::span<const RingNode> sorted) {
  NodesOfPartitions numbers;
  for (const std::vector<uint64_t>& replicas : present.replicas) {
    std::vector<uint32_t>& nodes = numbers.emplace_back();
    for (const uint64_t id : replicas) {
      const auto found = std::ranges::lower_bound(sorted, id, {}, &RingNode::id);
      if (found == sorted.end() || found->id != id) continue;
      nodes.push_back(static_cast<uint32_t>(found - sorted.begin()));
    }
  }
  return numbers;
}

// `sorted` is in order of id, and `meetings` in order of distance.
Placement Improve(const Placement& present, std::span<const RingNode> sorted,
                  std::vector<Meeting> meetings, const Matching::Options& options) {
  NodesOfPartitions stand = NumbersOf(present, sorted);
  const Matching holders(options, meetings, stand);

  std::erase_if(meetings, [&](const Meeting& m) { return !holders.Holds(m.partition, m.node); });
  for (std::vector<uint32_t>& row : stand) row.resize(std::min<size_t>(row.size(), 1));
  const Matching leaders({.partitions = options.partitions,
                          .wanted = std::min(options.wanted, 1U),
                          .zones = std::vector<uint32_t>(sorted.size(), 0)},
                         meetings, stand);

  Placement placement;
  placement.replicas.resize(options.partitions);
  for (const bool leading : {true, false}) {
    for (const Meeting& meeting : meetings) {
      if (leaders.Holds(meeting.partition, meeting.node) != leading) continue;
      placement.replicas[meeting.partition].push_back(sorted[meeting.node].id);
    }
  }
  return placement;
}

}  // namespace

Placement Place(std::span<const RingNode> nodes, uint32_t partitions, uint32_t replication_factor,
                const Placement& present) {
  assert(present.replicas.empty() || present.replicas.size() == partitions);
  if (nodes.empty()) return {.replicas = std::vector<std::vector<uint64_t>>(partitions)};

  std::vector<RingNode> sorted(nodes.begin(), nodes.end());
  std::ranges::sort(sorted, {}, &RingNode::id);
  assert(std::ranges::adjacent_find(sorted, {}, &RingNode::id) == sorted.end());
  const Matching::Options options{
      .partitions = partitions,
      .wanted = std::min(replication_factor, static_cast<uint32_t>(sorted.size())),
      .zones = NumberZones(sorted)};
  std::vector<Meeting> meetings = WalkRing(sorted, partitions);
  std::ranges::sort(meetings);

  // With fewer zones than replicas, one pass may leave a pair in a zone that the next separates.
  // Other nodes would then see a move that the control leader does not plan.
  constexpr int kPassesMax = 4;
  Placement placement = present;
  for (int pass = 0; pass < kPassesMax; ++pass) {
    Placement improved = Improve(placement, sorted, meetings, options);
    if (improved == placement) break;
    placement = std::move(improved);
  }
  return placement;
}

}  // namespace discovery
