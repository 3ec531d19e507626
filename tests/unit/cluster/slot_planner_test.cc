#include "server/cluster/placement/slot_planner.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/random.h"

namespace server {
namespace {

struct PlannerRun {
  size_t moves = 0;
  size_t slots = 0;
};

// Completes the planned moves one at a time, in random order, until the goal is reached.
PlannerRun Reach(discovery::PartitionMap& map, const SlotGoal& goal, uint64_t seed = 1) {
  const SlotLimits limits{.moves_max = 3,
                          .is_ready = [](uint32_t) { return true; },
                          .reserve =
                              [&map](const discovery::SlotMove& offered, uint32_t count) {
                                return PickSlots(offered.slots, map.SlotsOf(offered.to), count);
                              }};
  while (map.groups() < goal.partitions) map.AddGroup();
  PlannerRun run;
  while (true) {
    for (const discovery::SlotMove& move : PlanSlotMoves(map, goal, limits)) {
      map.Plan(move.from, move.to, move.slots);
      run.slots += move.slots.size();
      REQUIRE(++run.moves < 1000);
    }
    if (map.moves().empty()) break;
    map.Complete(map.moves()[base::NextRandom(seed) % map.moves().size()].epoch);
  }
  REQUIRE(CountMisfits(map, goal) == 0);
  REQUIRE(map.partitions() == goal.partitions);
  while (map.groups() > goal.partitions) map.RetireLastGroup();
  return run;
}

size_t RangesIn(const discovery::PartitionMap& map) {
  size_t ranges = 0;
  for (uint32_t id = 0; id < map.groups(); ++id) ranges += map.SlotsOf(id).ranges().size();
  return ranges;
}

}  // namespace

TEST_CASE("slot planner: the map of a new cluster needs no move") {
  for (const uint32_t count : {1U, 3U, 16U, 1000U, 4096U})
    CHECK(CountMisfits(discovery::PartitionMap(count), {.partitions = count}) == 0);
}

TEST_CASE("slot planner: it moves few slots, in few moves and ranges") {
  discovery::PartitionMap map(1);
  for (const uint32_t count : {12U, 24U, 12U, 16U, 1U}) {
    CAPTURE(count);
    const uint32_t fewer = std::min(count, map.groups());
    const uint32_t more = std::max(count, map.groups());
    const PlannerRun run = Reach(map, {.partitions = count});
    CHECK(run.slots <= discovery::kSlots * (more - fewer) / more + more);
    CHECK(run.moves <= more + more / 4);
    CHECK(RangesIn(map) <= size_t{3} * count);
  }
}

TEST_CASE("slot planner: any goal is reached, with even partitions and isolated slots alone") {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    uint64_t state = seed;
    discovery::PartitionMap map(16);
    SlotGoal goal;
    for (int step = 0; step < 6; ++step) {
      const auto slot = static_cast<uint16_t>(base::NextRandom(state) % 40 * 100);
      goal.isolated = step == 3 ? discovery::SlotSet() : goal.isolated.With({slot, slot});
      const auto even = static_cast<uint32_t>(1 + base::NextRandom(state) % 20);
      goal.partitions = even + goal.isolated.size();
      Reach(map, goal, state);
      for (uint32_t id = 0; id < map.groups(); ++id) {
        const discovery::SlotSet& slots = map.SlotsOf(id);
        if (slots.Without(goal.isolated) != slots) {
          CHECK(slots.size() == 1);
        } else {
          CHECK(slots.size() * even == doctest::Approx(discovery::kSlots).epsilon(0.05));
        }
      }
    }
  }
}

TEST_CASE("slot planner: a partition without room does not keep the others from taking slots") {
  discovery::PartitionMap map(1);
  while (map.groups() < 4) map.AddGroup();
  const auto reserve = [](const discovery::SlotMove& offered, uint32_t count) {
    return PickSlots(offered.slots, {}, offered.to == 3 ? count : 0);
  };
  const std::vector<discovery::SlotMove> moves = PlanSlotMoves(
      map, {.partitions = 4},
      {.moves_max = 3, .is_ready = [](uint32_t) { return true; }, .reserve = reserve});
  REQUIRE(moves.size() == 1);
  CHECK(moves[0].to == 3);
}

TEST_CASE("slot planner: isolating a slot moves only that slot") {
  discovery::PartitionMap map(16);
  CHECK(Reach(map, {.partitions = 17, .isolated = {77, 77}}).slots == 1);
  CHECK(Reach(map, {.partitions = 16}).slots == 1);
}

}  // namespace server
