// The part of World that moves slots and measures partitions.
#include <doctest/doctest.h>

#include <utility>

#include "tests/unit/cluster/world.h"

namespace server {

bool World::IsRetired(uint32_t partition, raft::NodeId replica) const {
  if (!newest_) return false;
  const GroupPlacement* placement = newest_->PlacementOf(partition);
  return placement == nullptr || GenerationOf(replica) < placement->founding.generation;
}

void World::DropRetiredGroups() {
  std::erase_if(voters, [this](const auto& group) {
    return !group.second.empty() && IsRetired(group.first, group.second.front());
  });
  std::erase_if(groups_, [this](const auto& group) { return !voters.contains(group.first); });
}

uint64_t World::BytesOf(const discovery::SlotSet& slots) const {
  uint64_t bytes = bytes_per_slot * slots.size();
  for (const auto& [slot, more] : large_slots) bytes += slots.Contains(slot) ? more : 0;
  return bytes;
}

void World::StepSlots(int i) {
  Node& node = at(i);
  if (!IsUp(i) || !node.topology || !node.topology->formed) return;
  const discovery::PartitionMap map = node.topology->map;
  CHECK(map.version() >= std::exchange(node.map_version, map.version()));
  if (!measures) return;
  NodeMeasures measured{.threads = 1, .room = room};
  for (const auto& [id, host] : node.hosts) {
    if (id == kControlGroup || LeaderOf(id) != i) continue;
    const discovery::SlotMove* move = map.MoveOf(id);
    measured.partitions.push_back({.partition = id,
                                   .epoch = map.EpochOf(id),
                                   .idle = move == nullptr,
                                   .vacant = move == nullptr && map.SlotsOf(id).empty(),
                                   .bytes = BytesOf(map.SlotsOf(id))});
    if (move == nullptr || move->from != id) continue;
    if (Linked(i, LeaderOf(move->to)) && random.Percent(50)) decided.insert(move->epoch);
    if (decided.contains(move->epoch)) node.cluster->OnSlotsMoved(move->epoch);
  }
  node.cluster->SetMeasures(std::move(measured));
}

}  // namespace server
