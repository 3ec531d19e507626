// Partitions split and merge in a world of nodes (see world.h).
#include <doctest/doctest.h>

#include "server/cluster/placement/sizing.h"
#include "tests/unit/cluster/world.h"

namespace server {
namespace {

using Ask = ResizeRequest::Kind;

void RunUntilResized(World& world) {
  const auto at_rest = [&] {
    if (!world.at(1).cluster->formed() || !world.Quiet()) return false;
    const Registry& newest = world.Newest();
    const RebalanceProgress progress = world.at(1).cluster->Progress();
    return newest.map.groups() == WantedPartitions(newest) &&
           progress.to_move + progress.to_drop == 0 &&
           world.at(1).cluster->SlotProgress().slot_moves == 0;
  };
  const auto stays = [&] {
    if (!at_rest()) return false;
    world.Run(1000);
    return at_rest();
  };
  REQUIRE_MESSAGE(world.RunUntil(stays, 400'000), world.WhyNotQuiet());
}

void FormMeasured(World& world) {
  world.measures = true;
  world.tick_ms = 50;
  RunUntilResized(world);
}

void AskToResize(World& world, Ask kind, uint32_t value = 0) {
  Cluster& asked = *world.at(1).cluster;
  REQUIRE(asked.Resize({kind, value}).value_or("") == "");
  REQUIRE(world.RunUntil([&] { return !asked.resizing(); }));
  REQUIRE(asked.resized());
}

uint32_t Resize(World& world, Ask kind, uint32_t value = 0) {
  AskToResize(world, kind, value);
  RunUntilResized(world);
  return world.Newest().map.groups();
}

}  // namespace

TEST_CASE("resizing: partitions split, merge and split again while messages are lost") {
  World world(4, 4, 1, 3);
  FormMeasured(world);
  CHECK(Encode(world.Newest()).starts_with("version=3\n"));
  world.drop_percent = world.delay_percent = 10;
  for (const uint32_t count : {8U, 1U, 4U}) {
    CHECK(Resize(world, Ask::kPartitions, count) == count);
    for (int i = 1; i <= 4; ++i) CHECK(world.at(i).topology->map == world.Newest().map);
  }
  CHECK(Encode(world.Newest()).starts_with("version=4\n"));
  CHECK(world.Newest().features.Has(Feature::kTransactions));
}

TEST_CASE(
    "resizing: a node that was away wipes a retired group, and learns its successor's leader") {
  World world(3, 3, 1, 4);
  FormMeasured(world);
  for (int i = 0; i < 20; ++i) world.PassLead(3);
  world.Run(3000);
  SUBCASE("cut off") { world.at(3).cut = true; }
  SUBCASE("stopped") { world.Stop(3); }
  AskToResize(world, Ask::kPartitions, 2);
  REQUIRE(world.RunUntil([&] { return world.Newest().map.groups() == 2; }));
  AskToResize(world, Ask::kPartitions, 4);
  world.Run(5000);
  CHECK(world.Newest().map.groups() == 4);
  CHECK(world.Newest().map.partitions() == 2);  // The new groups lack a replica.

  world.at(3).cut = false;
  if (!world.at(3).cluster) world.Start(3);
  RunUntilResized(world);
  world.Run(5000);
  CHECK(GenerationOf(world.at(3).data.at(3)) >= world.Newest().placements[3].founding.generation);
  CHECK(world.at(3).topology->partitions[3].leader == world.IdOf(world.LeaderOf(3)));
}

TEST_CASE("resizing: crashes at any save or wipe only delay it") {
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    CAPTURE(seed);
    World world(3, 3, seed, 2);
    FormMeasured(world);
    for (const uint32_t count : {5U, 1U, 3U}) {
      AskToResize(world, Ask::kPartitions, count);
      for (int crash = 0; crash < 6; ++crash) {
        const int victim = crash % 3 + 1;
        world.DieIn(victim, static_cast<int>(world.random.Below(8)));
        world.Run(1500);
        world.DieIn(victim, -1);
        if (!world.at(victim).cluster) world.Start(victim);
      }
      RunUntilResized(world);
      CHECK(world.Newest().map.partitions() == count);
    }
  }
}

TEST_CASE("resizing: the automatic number follows the nodes") {
  World world(1, 1, 1, 1);
  FormMeasured(world);
  CHECK(Resize(world, Ask::kAutomatic) == 1);
  const auto grow_to = [&](int nodes) {
    while (world.size() < nodes) {
      const int added = world.Add();
      world.SettingsOf(added).bootstrap_expect = 9;  // It must not form a cluster of its own.
      world.Start(added);
    }
    RunUntilResized(world);
    return world.Newest().map.groups();
  };
  CHECK(grow_to(3) == 12);
  CHECK(grow_to(6) == 24);
  for (int i = 4; i <= 6; ++i) REQUIRE_FALSE(world.at(1).cluster->Forget(NameOf(i)).has_value());
  REQUIRE(world.RunUntil([&] { return world.Newest().RemovedNodes().size() == 3; }, 300'000));
  for (int i = 4; i <= 6; ++i) world.Stop(i);
  RunUntilResized(world);
  CHECK(world.Newest().map.groups() == 12);
}

TEST_CASE("resizing: no partition stays above partition-size-max, unless it is one slot") {
  constexpr uint64_t kSizeMax = 64 << 20;
  World world(3, 3, 1, 12);
  for (int i = 1; i <= 3; ++i) world.SettingsOf(i).partition_size_max = kSizeMax;
  FormMeasured(world);
  CHECK(Resize(world, Ask::kAutomatic) == 12);
  CHECK(world.decided.empty());
  SUBCASE("all slots grow") { world.bytes_per_slot = 52'000; }
  SUBCASE("one slot grows") { world.large_slots[5000] = 10 * kSizeMax; }
  world.Run(1000);
  RunUntilResized(world);
  const discovery::PartitionMap map = world.Newest().map;
  CHECK(map.groups() <= 36);
  CHECK(world.decided.size() <= 60);
  for (uint32_t id = 0; id < map.groups(); ++id)
    CHECK((world.BytesOf(map.SlotsOf(id)) <= kSizeMax || map.SlotsOf(id).size() == 1));
  world.Run(10'000);
  CHECK(world.Newest().map == map);
}

TEST_CASE("resizing: moves wait for room, and fit into it") {
  World world(3, 3, 1, 1);
  world.bytes_per_slot = 100'000;
  world.room = 0;
  FormMeasured(world);
  AskToResize(world, Ask::kPartitions, 2);
  world.Run(10'000);
  CHECK(world.decided.empty());
  CHECK(world.at(2).cluster->SlotProgress().waiting.find("has no room") != std::string::npos);
  world.room = world.BytesOf(discovery::SlotSet::All()) / 3;
  RunUntilResized(world);
  CHECK(world.decided.size() >= 3);
  CHECK(world.decided.size() <= 4);
}

TEST_CASE("resizing: the replication factor rises and falls") {
  World world(5, 5, 1, 5);
  FormMeasured(world);
  for (const uint32_t factor : {5U, 1U, 3U}) {
    Resize(world, Ask::kReplicationFactor, factor);
    for (uint32_t id = 0; id < 5; ++id) CHECK(world.voters[id].size() == factor);
  }
  world.Stop(5);
  world.Run(500);
  CHECK(world.at(1).cluster->Resize({Ask::kReplicationFactor, 1}) ==
        "Node " + NameOf(5) + " is not connected");
}

TEST_CASE(
    "resizing: a cluster with an older node refuses, and adopts the feature after its upgrade") {
  World world(3, 3, 1, 2);
  world.Stop(3);
  world.at(3).features = {Feature::kDrain, Feature::kCalls, Feature::kTransactions};
  world.Start(3);
  FormMeasured(world);
  CHECK(world.at(1).cluster->Resize({Ask::kPartitions, 3}).has_value());
  world.Stop(3);
  world.at(3).features = FeatureSet::All();
  world.Start(3);
  world.Run(5000);
  CHECK_FALSE(world.Newest().features.Has(Feature::kSlots));
  CHECK(Resize(world, Ask::kPartitions, 3) == 3);
}

TEST_CASE("resizing: large partitions on one node move apart, and then stay") {
  World world(3, 3, 1, 6);
  FormMeasured(world);
  Resize(world, Ask::kReplicationFactor, 1);
  std::vector<uint32_t> large;
  for (uint32_t id = 0; id < 6; ++id) {
    if (world.Newest().NodesOf(id).front() != world.IdOf(1)) continue;
    large.push_back(id);
    world.large_slots[world.Newest().map.FirstSlot(id)] = 500 << 20;
  }
  REQUIRE(large.size() == 2);
  REQUIRE(world.RunUntil(
      [&] { return world.Newest().NodesOf(large[0]) != world.Newest().NodesOf(large[1]); }));
  RunUntilResized(world);
  const uint64_t revision = world.Newest().revision;
  world.Run(70'000);
  CHECK(world.Newest().revision == revision);
}

TEST_CASE("resizing: a registry whose slots have no owner or two is refused") {
  World world(1, 1, 1, 1);
  FormMeasured(world);
  Resize(world, Ask::kPartitions, 2);
  const std::string text = Encode(world.Newest());
  const std::pair<std::string, std::string> edits[] = {{" 0-8191\n", " 0-8190\n"},
                                                       {" 0-8191\n", " 0-8192\n"},
                                                       {"sizing=2", "sizing=x"},
                                                       {"founded=1", "founded=2"},
                                                       {"\nmap=", "\nother="}};
  for (const auto& edit : edits) {
    CAPTURE(edit.second);
    std::string damaged = text;
    REQUIRE(damaged.find(edit.first) != std::string::npos);
    damaged.replace(damaged.find(edit.first), edit.first.size(), edit.second);
    CHECK_FALSE(DecodeRegistry(damaged).has_value());
  }
}

TEST_CASE("resizing: figures that change a little are announced unchanged") {
  const auto with = [](uint64_t bytes, uint64_t load) {
    return NodeMeasures{.threads = 1, .partitions = {{.bytes = bytes, .load = load}}};
  };
  const NodeMeasures announced = with(100'000'000, 10'000);
  CHECK(Steadied(announced, with(101'000'000, 11'000)) == announced);
  CHECK(Steadied(announced, with(110'000'000, 11'000)) == with(110'000'000, 10'000));
  CHECK(Steadied(announced, with(101'000'000, 0)) == with(100'000'000, 0));
}

}  // namespace server
