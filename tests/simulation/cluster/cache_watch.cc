#include "tests/simulation/cluster/cache_watch.h"

namespace sim {
namespace {

constexpr size_t kWatchedCopiesMin = 3;

}  // namespace

void CacheWatch::OnWhole(uint32_t partition, const server::GroupPlacement& placement) {
  partitions_.erase(partition);
  if (placement.replicas.size() < kWatchedCopiesMin) return;
  Watched& watched = partitions_[partition];
  watched.placement = placement;
  for (const raft::NodeId replica : placement.replicas)
    watched.nodes.insert(server::NodeOf(replica));
}

void CacheWatch::OnFailed(raft::NodeId node) {
  for (auto& [partition, watched] : partitions_) {
    if (watched.nodes.contains(node)) watched.failed.insert(node);
  }
}

// A cache takes a fenced node for dead, and a damaged disk may have lost a replica.
void CacheWatch::OnRegistry(NodeMachine& node) {
  const server::Registry& registry = *node.registry();
  if (registry.revision <= revision_) return;
  revision_ = registry.revision;
  for (const auto& each : nodes_) {
    if (!each->running() || each->disk_damaged || registry.healing.fenced.contains(each->self()))
      OnFailed(each->self());
  }
  std::erase_if(partitions_, [&](const auto& each) {
    const server::GroupPlacement* placement = registry.PlacementOf(each.first);
    return placement == nullptr || registry.replication_factor < kWatchedCopiesMin ||
           placement->founding != each.second.placement.founding;
  });
  for (auto& [partition, watched] : partitions_) {
    const server::GroupPlacement& placement = *registry.PlacementOf(partition);
    for (const raft::NodeId replica : placement.replicas)
      watched.nodes.insert(server::NodeOf(replica));
    const bool is_restarted =
        placement.recreated != raft::kNobody && placement.recreated != watched.placement.recreated;
    if (!is_restarted || watched.failed.size() > 1) continue;
    stage_.Violation("partition " + std::to_string(partition) + " of a cache is emptied, though " +
                     std::to_string(watched.failed.size()) + " of its nodes have failed");
  }
}

}  // namespace sim
