#include "server/cluster/memory/memory_plan.h"

#include <algorithm>

namespace server {
namespace {

uint64_t ReserveOf(uint64_t budget) { return std::min<uint64_t>(budget / 64, 64 << 20); }

// Combines the reports on each partition. The leader knows the keys best. A replica on this node
// has a more recent size than any announcement, unless it is still catching up.
std::vector<ReplicaMemory> BestKnown(std::span<const MemoryShares* const> nodes,
                                     uint32_t partitions) {
  std::vector<ReplicaMemory> known(partitions);
  for (const MemoryShares* node : nodes) {
    for (const ReplicaMemory& replica : node->replicas) {
      if (replica.partition >= partitions) continue;
      ReplicaMemory& best = known[replica.partition];
      if (!best.leads && (replica.leads || replica.bytes > best.bytes)) best = replica;
    }
  }
  for (const ReplicaMemory& own : nodes.front()->replicas) {
    if (own.partition >= partitions) continue;
    uint64_t& bytes = known[own.partition].bytes;
    if (own.bytes >= bytes / 4 * 3) bytes = own.bytes;
  }
  return known;
}

struct OwnedLayer {
  int64_t warmth;
  uint64_t bytes;
  uint32_t partition;
};

// Takes `bytes` from the coldest layers. Equally warm layers give in proportion to their size.
// Returns the bytes that it has found.
uint64_t CutColdest(std::vector<OwnedLayer>& layers, uint64_t bytes, std::vector<uint64_t>& cuts) {
  std::ranges::sort(layers, {}, &OwnedLayer::warmth);
  uint64_t found = 0;
  for (auto first = layers.begin(); first != layers.end() && found < bytes;) {
    uint64_t equal_bytes = 0;
    auto end = first;
    for (; end != layers.end() && end->warmth == first->warmth; ++end) equal_bytes += end->bytes;
    const uint64_t taken = std::min(equal_bytes, bytes - found);
    const double share = static_cast<double>(taken) / static_cast<double>(equal_bytes);
    for (; first != end; ++first)
      cuts[first->partition] += static_cast<uint64_t>(share * static_cast<double>(first->bytes));
    found += taken;
  }
  return found;
}

// On this node, a partition counts for at least `least_share` of what another has reported.
void PlanFor(const MemoryShares& node, std::span<const ReplicaMemory> known, double least_share,
             std::vector<PartitionPlan>& plans) {
  constexpr uint64_t kBudgetMax = uint64_t{1} << 62;
  std::vector<uint32_t> held;
  std::vector<OwnedLayer> layers;
  auto room = static_cast<int64_t>(std::min(node.budget, kBudgetMax));
  for (const ReplicaMemory& replica : node.replicas) {
    if (replica.partition >= known.size()) continue;
    held.push_back(replica.partition);
    const uint64_t most = known[replica.partition].bytes;
    const auto least = static_cast<uint64_t>(least_share * static_cast<double>(most));
    room -= static_cast<int64_t>(std::min(std::max(replica.bytes, least), most));
    for (const storage::MemoryLayer& layer : known[replica.partition].layers) {
      if (layer.bytes != 0) layers.push_back({layer.warmth, layer.bytes, replica.partition});
    }
  }
  const auto reserve = static_cast<int64_t>(ReserveOf(node.budget));
  std::vector<uint64_t> cuts(known.size());
  const uint64_t found =
      room < reserve ? CutColdest(layers, static_cast<uint64_t>(reserve - room), cuts) : 0;
  for (const uint32_t partition : held) {
    PartitionPlan& plan = plans[partition];
    if (room < plan.room) {
      plan.room = room;
      plan.reserve = reserve;
    }
    // Half of the room stays, because other leaders plan with reports that are a little old.
    const auto free_bytes = static_cast<uint64_t>(std::max<int64_t>(room, 0));
    plan.growth = std::min(plan.growth, free_bytes / (2 * held.size()));
    plan.cut = std::max(plan.cut, cuts[partition]);
    const int64_t room_after = room + static_cast<int64_t>(found);
    plan.restores_reserve = plan.restores_reserve && room_after >= reserve;
    plan.hopeless = plan.hopeless || room_after < 0;
  }
}

}  // namespace

std::vector<PartitionPlan> PlanMemory(std::span<const MemoryShares* const> nodes,
                                      uint32_t partitions, bool is_tiered) {
  const std::vector<ReplicaMemory> known = BestKnown(nodes, partitions);
  std::vector<PartitionPlan> plans(partitions);
  const auto largest =
      static_cast<double>(std::ranges::max(nodes, {}, &MemoryShares::budget)->budget);
  for (const MemoryShares* node : nodes) {
    // Each node counts values on disk in proportion to its own budget; see storage::TierRates.
    if (node->budget != 0)
      PlanFor(*node, known, is_tiered ? static_cast<double>(node->budget) / largest : 1, plans);
  }
  return plans;
}

bool DiffersMuch(const MemoryShares& before, const MemoryShares& after) {
  if (before.replicas.size() != after.replicas.size()) return true;
  const auto distance = [](uint64_t a, uint64_t b) { return std::max(a, b) - std::min(a, b); };
  uint64_t moved = distance(before.budget, after.budget);
  uint64_t bytes = 0;
  for (size_t i = 0; i < after.replicas.size(); ++i) {
    const ReplicaMemory& replica = after.replicas[i];
    bytes += replica.bytes;
    if (replica.leads) moved += distance(before.replicas[i].bytes, replica.bytes);
  }
  const uint64_t room = after.budget - std::min(after.budget, bytes);
  return moved > std::max(room, ReserveOf(std::max(after.budget, bytes))) / 4;
}

}  // namespace server
