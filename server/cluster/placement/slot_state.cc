#include "server/cluster/placement/slot_state.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace server {

void SlotState::SetRegistryMap(const discovery::PartitionMap& map) {
  ++version_;
  map_ = map;
  for (const discovery::SlotEpoch epoch : std::exchange(decided_, {})) OnDecided(epoch);
}

bool SlotState::OnDecided(discovery::SlotEpoch epoch) {
  if (!map_.Complete(epoch)) return false;
  decided_.push_back(epoch);
  ++version_;
  return true;
}

bool SlotState::SetMeasures(NodeMeasures measures) {
  measures = Steadied(measures_, std::move(measures));
  if (measures == measures_) return false;
  const auto state = [](const PartitionMeasure& each) {
    return std::tuple(each.partition, each.epoch, each.idle, each.vacant, each.lacks_census,
                      each.overloaded);
  };
  const bool same = std::ranges::equal(measures.partitions, measures_.partitions, {}, state, state);
  measures_ = std::move(measures);
  ++version_;
  return !same;
}

}  // namespace server
