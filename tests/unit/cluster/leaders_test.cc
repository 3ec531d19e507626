// Where leaderships go when a node had better not lead.
#include <doctest/doctest.h>

#include <algorithm>

#include "tests/unit/cluster/world.h"

namespace server {
namespace {

int LedBy(const World& world, int node) {
  int led = 0;
  for (int p = 0; p < world.partitions; ++p) {
    led += world.LeaderOf(static_cast<uint32_t>(p)) == node ? 1 : 0;
  }
  return led;
}

// Every partition is led by the replica that the ring prefers.
bool IsBalanced(const World& world) {
  const Registry& registry = world.Newest();
  for (uint32_t p = 0; p < registry.placements.size(); ++p) {
    const int leader = world.LeaderOf(p);
    if (leader == 0 || world.IdOf(leader) != NodeOf(registry.placements[p].replicas.front())) {
      return false;
    }
  }
  return true;
}

// A node that leads something in a world where all is as it should be.
int SomeLeader(World& world) {
  REQUIRE(world.RunUntil([&] { return world.AllFormed(); }));
  REQUIRE(world.RunUntil([&] { return IsBalanced(world); }));
  world.Run(2000);
  int leader = 1;
  while (LedBy(world, leader) == 0) ++leader;
  return leader;
}

}  // namespace

TEST_CASE("leaders: they leave a node on a full disk at once, and come back when it has space") {
  for (const uint64_t seed : sim::Seeds(5)) {
    CAPTURE(seed);
    World world(3, 3, seed);
    const int full = SomeLeader(world);
    world.at(full).cluster->SetUnfit(Unfit::kFull);
    CHECK(world.RunUntil([&] { return LedBy(world, full) == 0; }, 500));
    CHECK(world.RunUntil([&] { return world.LeaderOf(kControlGroup) != full; }, 500));
    world.Run(2000);
    const int transfers = world.transfers;
    world.Run(30'000);
    CHECK(LedBy(world, full) == 0);
    CHECK(world.transfers == transfers);
    world.at(full).cluster->SetUnfit(Unfit::kNo);
    CHECK(world.RunUntil([&] { return IsBalanced(world); }, 20'000));
  }
}

TEST_CASE("leaders: they leave a slow or busy node a few at a time") {
  for (const Unfit unfit : {Unfit::kSlow, Unfit::kBusy}) {
    World world(3, 3);
    const int bad = SomeLeader(world);
    const int led = LedBy(world, bad);
    REQUIRE(led > 3);
    world.at(bad).cluster->SetUnfit(unfit);
    world.Run(50);
    CHECK(LedBy(world, bad) >= led - 3);
    CHECK(world.RunUntil([&] { return LedBy(world, bad) == 0; }, 3000));
  }
}

TEST_CASE("leaders: nothing moves between nodes that are equally unfit") {
  World world(3, 3);
  SomeLeader(world);
  for (int i = 1; i <= 3; ++i) world.at(i).cluster->SetUnfit(Unfit::kSlow);
  const int transfers = world.transfers;
  world.Run(30'000);
  CHECK(IsBalanced(world));
  CHECK(world.transfers == transfers);
}

TEST_CASE(
    "leaders: a node on a full disk gives way to one that is only slow, and not to one behind") {
  World world(3, 3);
  const int full = SomeLeader(world);
  const int slow = full % 3 + 1;
  const int behind = slow % 3 + 1;
  world.at(slow).cluster->SetUnfit(Unfit::kSlow);
  world.at(behind).cluster->SetUnfit(Unfit::kBehind);
  world.Run(5000);
  const int led = LedBy(world, behind);
  world.at(full).cluster->SetUnfit(Unfit::kFull);
  CHECK(world.RunUntil([&] { return LedBy(world, full) == 0; }, 1000));
  CHECK(LedBy(world, behind) <= led);
}

TEST_CASE("leaders: a node that runs its log or is stopping is given nothing") {
  for (const Unfit unfit : {Unfit::kBehind, Unfit::kStopping}) {
    World world(3, 3);
    const int node = SomeLeader(world);
    world.Stop(node);
    world.Run(1000);
    world.Start(node);
    world.at(node).cluster->SetUnfit(unfit);
    world.Run(20'000);
    CHECK(LedBy(world, node) == 0);
    world.at(node).cluster->SetUnfit(Unfit::kNo);
    CHECK(world.RunUntil([&] { return IsBalanced(world); }, 20'000));
  }
}

TEST_CASE("leaders: a node that comes back and says what it said before is as fit as before") {
  World world(3, 3);
  const int node = SomeLeader(world);
  const int other = node % 3 + 1;
  const auto unfit = [&] { return world.at(other).topology->Find(world.IdOf(node))->unfit; };
  // It leads nothing, so there is nothing new to say.
  world.at(node).cluster->SetUnfit(Unfit::kSlow);
  REQUIRE(world.RunUntil([&] { return LedBy(world, node) == 0; }, 10'000));
  world.Run(2000);
  REQUIRE(unfit() == Unfit::kSlow);
  world.at(node).cut = true;
  REQUIRE(world.RunUntil([&] { return unfit() == Unfit::kBehind; }, 1000));
  world.at(node).cut = false;
  CHECK(world.RunUntil([&] { return unfit() == Unfit::kSlow; }, 2000));
}

TEST_CASE("leaders: where no peer can take them, they are not offered all the time") {
  World world(3, 3);
  const int full = SomeLeader(world);
  // The others are heard, and take nothing.
  world.hold_leaders = true;
  const int led = LedBy(world, full);
  const int transfers = world.transfers;
  world.at(full).cluster->SetUnfit(Unfit::kFull);
  world.Run(60'000);
  CHECK(LedBy(world, full) == led);
  CHECK(world.transfers - transfers <= (led + 1) * 9);
  world.hold_leaders = false;
  CHECK(world.RunUntil([&] { return LedBy(world, full) == 0; }, 33'000));
}

TEST_CASE(
    "leaders: a node knows where to send clients once it has heard of every leader's address") {
  World world(3, 3);
  const int node = SomeLeader(world);
  CHECK(world.at(node).cluster->KnowsLeaders());
  world.Stop(node);
  world.Run(5000);
  world.at(node).cut = true;
  world.Start(node);
  world.Run(2000);
  CHECK_FALSE(world.at(node).cluster->KnowsLeaders());
  world.at(node).cut = false;
  CHECK(world.RunUntil([&] { return world.at(node).cluster->KnowsLeaders(); }, 2000));
}

}  // namespace server
