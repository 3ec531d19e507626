#include "server/cluster/memory/memory_plan.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "server/cluster/membership/announcement.h"

namespace server {
namespace {

constexpr uint64_t kPlannedBudget = 6400;  // Its reserve is 100.

ReplicaMemory ReplicaWith(uint32_t partition, uint64_t bytes, int64_t warmth, bool leads = true) {
  return {partition, leads, bytes, {{{warmth, bytes}}}};
}

std::vector<PartitionPlan> PlanOf(const std::vector<MemoryShares>& nodes) {
  std::vector<const MemoryShares*> pointers(nodes.size());
  std::ranges::transform(nodes, pointers.begin(), [](const MemoryShares& node) { return &node; });
  return PlanMemory(pointers, 3);
}

}  // namespace

TEST_CASE("memory plan: the coldest partition restores the reserve, however small it is") {
  const auto plans = PlanOf({{kPlannedBudget, {ReplicaWith(0, 6000, 9), ReplicaWith(1, 500, 1)}}});
  CHECK(plans[0].room == -100);
  CHECK(plans[0].growth == 0);
  CHECK(plans[0].cut == 0);
  CHECK(plans[1].cut == 200);
  CHECK_FALSE(plans[0].hopeless);
}

TEST_CASE("memory plan: equally cold partitions give in proportion to their size") {
  const auto plans = PlanOf({{kPlannedBudget, {ReplicaWith(0, 4800, 1), ReplicaWith(1, 1600, 1)}}});
  CHECK(plans[0].cut == 75);
  CHECK(plans[1].cut == 25);
}

TEST_CASE("memory plan: the partitions together may grow by half the room") {
  const auto plans = PlanOf({{kPlannedBudget, {ReplicaWith(0, 2000, 1), ReplicaWith(1, 400, 1)}}});
  CHECK(plans[0].growth + plans[1].growth == 2000);
  CHECK(plans[0].cut + plans[1].cut == 0);
  CHECK(plans[2].growth == UINT64_MAX);
}

TEST_CASE("memory plan: a full follower limits only its partitions, in the leaders' order") {
  const auto plans =
      PlanOf({{0, {ReplicaWith(0, 3200, 5), ReplicaWith(1, 3200, 7), ReplicaWith(2, 9000, 1)}},
              {kPlannedBudget, {ReplicaWith(0, 3200, 4, false), ReplicaWith(1, 3200, 3, false)}}});
  CHECK(plans[0].cut == 100);
  CHECK(plans[1].cut == 0);
  CHECK(plans[2].cut == 0);
}

TEST_CASE("memory plan: a replica that is catching up counts with its leader's size") {
  const auto plans =
      PlanOf({{kPlannedBudget, {ReplicaWith(0, 10, 1, false)}}, {0, {ReplicaWith(0, 6000, 1)}}});
  CHECK(plans[0].room == 400);
}

TEST_CASE("memory plan: a dip in one node's memory evicts nothing from disks that are half full") {
  const MemoryShares leader{4 * kPlannedBudget, {ReplicaWith(0, 2 * kPlannedBudget, 1)}};
  const MemoryShares follower{kPlannedBudget, {ReplicaWith(0, kPlannedBudget / 2, 1, false)}};
  const MemoryShares* const nodes[] = {&leader, &follower};
  CHECK(PlanMemory(nodes, 1, /*is_tiered=*/true)[0].cut == 0);
}

TEST_CASE("memory plan: it is hopeless if what cannot be evicted exceeds the budget") {
  const ReplicaMemory fixed{.partition = 0, .leads = true, .bytes = 6500};
  const auto plans = PlanOf({{kPlannedBudget, {fixed, ReplicaWith(1, 500, 1)}}});
  CHECK(plans[0].hopeless);
  CHECK(plans[1].cut == 500);
}

TEST_CASE("memory plan: a peer's partitions that do not exist are ignored") {
  CHECK(PlanOf({{kPlannedBudget, {}}, {1, {ReplicaWith(3, 500, 1)}}})[0].cut == 0);
}

TEST_CASE("memory plan: announcements carry the shares") {
  Announcement sent;
  sent.node = std::string(40, 'a');
  sent.port = sent.bus_port = 1;
  sent.memory = {
      kPlannedBudget,
      {ReplicaWith(0, 1, INT64_MIN), ReplicaWith(1, 2, -3, false), ReplicaWith(2, 3, INT64_MAX)}};
  CHECK(DecodeAnnouncement(Encode(sent)).value_or(Announcement()).memory == sent.memory);
}

}  // namespace server
