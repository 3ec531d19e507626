#include "server/cluster/placement/sizing.h"

#include <algorithm>
#include <utility>

#include "server/cluster/placement/control_ring.h"
#include "server/cluster/placement/slot_planner.h"

namespace server {
namespace {

using ResizeKind = ResizeRequest::Kind;

constexpr uint64_t kPartitionsPerNode = 4;
// A cluster that forms with 16 partitions is close enough to this number, so it never merges.
constexpr uint64_t kAutomaticPartitionsMin = 12;

std::optional<std::string> WhyNotValid(const Registry& registry, const ResizeRequest& request) {
  const discovery::SlotSet& isolated = registry.sizing.isolated;
  const uint32_t value = request.value;
  switch (request.kind) {
    case ResizeKind::kPartitions:
      if (value < 1 || value > kPartitionsMax)
        return "The number of partitions must be between 1 and " + std::to_string(kPartitionsMax);
      if (value > isolated.size()) return std::nullopt;
      return "The isolated slots need at least " + std::to_string(isolated.size() + 1) +
             " partitions";
    case ResizeKind::kAutomatic:
      return std::nullopt;
    case ResizeKind::kIsolate:
    case ResizeKind::kRejoin:
      if (value >= discovery::kSlots) return "Invalid or out of range slot";
      if (request.kind == ResizeKind::kRejoin || IsGranted(request, registry)) return std::nullopt;
      if (WantedPartitions(registry) < kPartitionsMax) return std::nullopt;
      return "The cluster cannot have more than " + std::to_string(kPartitionsMax) + " partitions";
    case ResizeKind::kReplicationFactor:
      if (value >= 1 && value <= kReplicationFactorMax) return std::nullopt;
      return "The replication factor must be between 1 and " +
             std::to_string(kReplicationFactorMax);
  }
  return std::nullopt;
}

uint64_t RoundUp(uint64_t count, uint64_t step) { return (count + step - 1) / step * step; }

// Whether equal replicas leave some node more than a tenth away from the mean.
bool IsUneven(uint64_t replicas, uint64_t nodes) {
  const uint64_t least = replicas / nodes * nodes;
  return (replicas - least) * 10 > replicas ||
         (RoundUp(replicas, nodes) - replicas) * 10 > replicas;
}

// The partitions that spread leaders over nodes and threads.
uint64_t CountForNodes(const Registry& registry, const ControlFacts& facts, uint32_t nodes) {
  // Threads count only once the nodes have changed, so a new cluster starts without moves.
  uint64_t threads = 0;
  for (const NodeFacts& node : facts.nodes) {
    if (nodes != registry.sizing.nodes && registry.IsMember(node.name)) threads += node.threads;
  }
  return RoundUp(std::max({kAutomaticPartitionsMin, kPartitionsPerNode * nodes, threads}), nodes);
}

// Whether there are more nodes than copies. If not, each node holds all keys, so more partitions
// would save no memory. A node that replaces a lost one is no spare.
bool HasSpareNodes(const Registry& registry, const ControlFacts& facts) {
  const auto takes_replicas = [&](const NodeFacts& node) {
    const auto member = std::ranges::find(registry.nodes, node.name, &RegistryNode::name);
    return node.connected && member != registry.nodes.end() &&
           member->state == RegistryNode::State::kActive;
  };
  return std::cmp_greater(std::ranges::count_if(facts.nodes, takes_replicas),
                          registry.replication_factor);
}

// One partition for each thread, once a leader is overloaded.
uint64_t CountForLoad(const Registry& registry, const ControlFacts& facts, uint32_t nodes) {
  const auto is_overloaded = [](const auto& each) { return each.second.overloaded; };
  if (std::ranges::none_of(facts.measures, is_overloaded)) return 1;
  uint64_t threads = 0;
  for (const NodeFacts& node : facts.nodes)
    threads += registry.IsMember(node.name) ? node.threads : 0;
  return RoundUp(threads, nodes);
}

struct Sizes {
  uint64_t all_bytes = 0;
  uint64_t charged_bytes = 0;  // The same as the memory limit counts them.
  uint64_t even_bytes = 0;     // Those of all partitions but the skewed ones.
  uint64_t too_large = 0;      // Counts the partitions that should and can be split.
  bool any_skewed = false;
};

// Returns nullopt unless all partitions are at rest.
std::optional<Sizes> SizesAtRest(const Registry& registry, const ControlFacts& facts) {
  const std::set<uint32_t> skewed = SkewedPartitions(registry, facts);
  Sizes sizes{.any_skewed = !skewed.empty()};
  for (uint32_t id = 0; id < registry.map.partitions(); ++id) {
    const PartitionMeasure* measure = MeasureAtRest(registry, facts, id);
    const uint32_t slots = registry.map.SlotsOf(id).size();
    if (measure == nullptr || slots == 0) return std::nullopt;
    sizes.all_bytes += measure->data_bytes();
    sizes.charged_bytes += measure->bytes;
    if (slots == 1) continue;
    if (!skewed.contains(id)) sizes.even_bytes += measure->data_bytes();
    sizes.too_large += measure->data_bytes() > facts.partition_bytes_max ? 1 : 0;
  }
  return sizes;
}

// CLUSTER PARTITIONS AUTO has the same effect.
bool HaveNodesLeft(const Sizing& sizing, uint32_t nodes) {
  return nodes < sizing.nodes || sizing.nodes == 0;
}

uint64_t LeastFreeBytes(const Registry& registry, const ControlFacts& facts) {
  uint64_t least = kUnlimitedRoom;
  for (const NodeFacts& node : facts.nodes) {
    if (node.connected && registry.IsMember(node.name)) least = std::min(least, node.room);
  }
  return least;
}

// The load may be the reason for the present partitions.
bool MayMergeOneRedis(const Registry& registry, const ControlFacts& facts, uint32_t nodes) {
  constexpr uint64_t kLightLoad = 5000;
  const auto is_absent = [&](const NodeFacts& node) {
    return registry.IsMember(node.name) && !node.connected;
  };
  if (std::ranges::any_of(facts.nodes, is_absent)) return false;
  if (registry.sizing.nodes == 0) return true;  // An operator has asked.
  const uint64_t free_bytes = LeastFreeBytes(registry, facts);
  uint64_t load = 0;
  bool is_underused = true;
  for (const auto& [id, measure] : facts.measures) {
    if (measure.bytes > free_bytes / 2) return false;  // A heavy slot might never fit twice.
    load += measure.load;
    is_underused = is_underused && measure.underused;
  }
  return is_underused || (HaveNodesLeft(registry.sizing, nodes) && load < kLightLoad);
}

// Work across partitions is dear, so one Redis has as few as its memory and load need.
uint64_t CountForOneRedis(const Registry& registry, const ControlFacts& facts, const Sizes& sizes,
                          uint32_t nodes) {
  const uint64_t present = registry.sizing.partitions - registry.sizing.isolated.size();
  const uint64_t for_load =
      std::min(CountForLoad(registry, facts, nodes), CountForNodes(registry, facts, nodes));
  if (present < for_load) return for_load;

  // A split begins at a quarter of the memory, so that it ends before a node is full. To undo it,
  // the data must shrink well below that.
  const uint64_t margin = present == 1 ? 1 : 4;
  const bool is_large = sizes.all_bytes > facts.partition_bytes_max / margin ||
                        sizes.charged_bytes > LeastFreeBytes(registry, facts) / 3 / margin;
  const bool may_merge = MayMergeOneRedis(registry, facts, nodes);
  if (nodes <= registry.replication_factor || !is_large) return may_merge ? for_load : present;
  if (!HasSpareNodes(registry, facts)) return present;
  if (may_merge && !sizes.any_skewed) return std::max<uint64_t>(nodes, for_load);
  return IsUneven(present * registry.replication_factor, nodes) ? RoundUp(present, nodes) : present;
}

uint64_t CountForSpreading(const Registry& registry, const ControlFacts& facts, const Sizes& sizes,
                           uint32_t nodes) {
  const Sizing& sizing = registry.sizing;
  const uint64_t present = sizing.partitions - sizing.isolated.size();
  const uint64_t for_nodes = CountForNodes(registry, facts, nodes);
  // Partitions begin at half of the largest size, so the data must double before the next split.
  const uint64_t half_max = std::max<uint64_t>(facts.partition_bytes_max / 2, 1);
  const uint64_t for_bytes = RoundUp(sizes.even_bytes / half_max + 1, nodes);
  const uint64_t ideal = std::max(for_nodes, for_bytes);
  const uint64_t copies = std::min(registry.replication_factor, nodes);
  const bool may_merge = !sizes.any_skewed;

  if (sizes.too_large != 0)
    return std::max(sizes.any_skewed ? present + 1 : RoundUp(present + 1, nodes), for_bytes);
  if (may_merge && present * 2 > ideal * (HaveNodesLeft(sizing, nodes) ? 3 : 6)) return ideal;
  if (nodes > 1 && present * 4 < for_nodes * 3) return ideal;
  if (nodes != sizing.nodes && IsUneven(present * copies, nodes))
    return may_merge && present > ideal ? ideal : std::max(ideal, RoundUp(present, nodes));
  return present;
}

}  // namespace

uint32_t WantedPartitions(const Registry& registry) {
  const uint32_t wanted = registry.sizing.partitions;
  return wanted != 0 ? wanted : static_cast<uint32_t>(registry.placements.size());
}

bool WantsCensus(const Registry& registry) {
  if (registry.sizing.partitions == 0) return false;
  const SlotGoal goal{.partitions = registry.sizing.partitions,
                      .isolated = registry.sizing.isolated};
  return !registry.map.moves().empty() || CountMisfits(registry.map, goal) != 0;
}

std::optional<std::string> WhyNotResize(const Registry& registry, const ControlFacts& facts,
                                        const ResizeRequest& request) {
  if (auto why = WhyNotValid(registry, request)) return why;
  // Place might keep the replicas of an absent node, and drop those that work.
  const bool drops_replicas =
      request.kind == ResizeKind::kReplicationFactor && request.value < registry.replication_factor;
  for (const NodeFacts& node : facts.nodes) {
    if (drops_replicas && registry.IsMember(node.name) && !node.connected)
      return "Node " + node.name + " is not connected";
  }
  return std::nullopt;
}

void Grant(const ResizeRequest& request, Registry& registry) {
  Sizing& sizing = registry.sizing;
  sizing.partitions = WantedPartitions(registry);
  ++sizing.serial;
  if (IsGranted(request, registry)) return;
  const auto slot = static_cast<uint16_t>(request.value);
  switch (request.kind) {
    case ResizeKind::kPartitions:
      sizing.partitions = request.value;
      sizing.automatic = false;
      return;
    case ResizeKind::kAutomatic:
      sizing.automatic = true;
      sizing.nodes = 0;
      return;
    case ResizeKind::kIsolate:
      sizing.isolated = sizing.isolated.With({slot, slot});
      ++sizing.partitions;
      return;
    case ResizeKind::kRejoin:
      sizing.isolated = sizing.isolated.Without({slot, slot});
      --sizing.partitions;
      return;
    case ResizeKind::kReplicationFactor:
      registry.replication_factor = request.value;
      return;
  }
}

bool IsGranted(const ResizeRequest& request, const Registry& registry) {
  const Sizing& sizing = registry.sizing;
  switch (request.kind) {
    case ResizeKind::kPartitions:
      return !sizing.automatic && sizing.partitions == request.value;
    case ResizeKind::kAutomatic:
      return sizing.automatic;
    case ResizeKind::kIsolate:
      return sizing.isolated.Contains(static_cast<uint16_t>(request.value));
    case ResizeKind::kRejoin:
      return !sizing.isolated.Contains(static_cast<uint16_t>(request.value));
    case ResizeKind::kReplicationFactor:
      return registry.replication_factor == request.value;
  }
  return false;
}

const PartitionMeasure* MeasureAtRest(const Registry& registry, const ControlFacts& facts,
                                      uint32_t partition) {
  const auto found = facts.measures.find(partition);
  if (found == facts.measures.end() || registry.map.MoveOf(partition) != nullptr) return nullptr;
  const PartitionMeasure& measure = found->second;
  return measure.idle && measure.epoch == registry.map.EpochOf(partition) ? &measure : nullptr;
}

std::set<uint32_t> SkewedPartitions(const Registry& registry, const ControlFacts& facts) {
  std::set<uint32_t> skewed;
  if (!registry.sizing.automatic) return skewed;
  uint64_t total = 0;
  for (const auto& [id, measure] : facts.measures) total += measure.data_bytes();
  for (const auto& [id, measure] : facts.measures) {
    if (measure.data_bytes() <= facts.partition_bytes_max / 4 * 3) continue;
    const uint32_t slots = registry.map.SlotsOf(id).size();
    const bool is_dense = measure.data_bytes() / 2 > total / discovery::kSlots * slots;
    if (is_dense && slots != 0) skewed.insert(id);
  }
  return skewed;
}

Sizing ChooseSizing(const Registry& registry, const ControlFacts& facts) {
  Sizing sizing = registry.sizing;
  if (!sizing.automatic || sizing.partitions != registry.map.partitions()) return sizing;
  const std::optional<Sizes> sizes = SizesAtRest(registry, facts);
  const uint32_t nodes = StayingNodes(registry);
  if (!sizes || nodes == 0) return sizing;

  const uint64_t isolated = sizing.isolated.size();
  uint64_t wanted = facts.hides_partitions ? CountForOneRedis(registry, facts, *sizes, nodes)
                                           : CountForSpreading(registry, facts, *sizes, nodes);
  wanted = std::min<uint64_t>(wanted + isolated, kPartitionsMax);
  if (wanted == sizing.partitions) return sizing;
  sizing.partitions = static_cast<uint32_t>(wanted);
  sizing.nodes = nodes;
  return sizing;
}

size_t NodesLeadingNothing(const Registry& registry) {
  const size_t nodes = RingOf(registry).size();
  const size_t partitions = WantedPartitions(registry);
  // One partition is a deliberate choice: its other nodes are there for failover.
  if (registry.sizing.automatic || partitions >= nodes) return 0;
  return partitions == 1 && nodes <= registry.replication_factor ? 0 : nodes - partitions;
}

}  // namespace server
