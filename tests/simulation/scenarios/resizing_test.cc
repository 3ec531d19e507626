// Partitions split and merge, and their number of replicas changes.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

void ResizeFleet(Fleet& fleet, const char* what, uint32_t count) {
  REQUIRE(fleet.Until([&] {
    return fleet.Ask(1, {"CLUSTER", what, std::to_string(count)}) == "OK";
  }));
}

TEST_CASE("resizing: partitions split, merge and split again amid lost messages and crashes") {
  Fleet fleet({.nodes = 4, .partitions = 3, .network = {.drop_ppm = 10'000}});
  fleet.Form();
  for (const uint32_t count : {6U, 1U, 3U}) {
    ResizeFleet(fleet, "PARTITIONS", count);
    for (const auto& node : fleet.cluster.nodes()) {
      node->disk().LosePowerAfter(fleet.cluster.random.Between(1, 30));
      fleet.Run(1500 * kMillisecond);
      node->Repair();
      fleet.StartStopped();
    }
    fleet.AwaitWhole();
    CHECK(fleet.Info(4, "cluster_partitions") == std::to_string(count));
    CHECK(fleet.Read() == "first");
  }
}

TEST_CASE(
    "resizing: a node that was away wipes a retired group, and learns its successor's leader") {
  Fleet fleet({.partitions = 2});
  fleet.Form();
  for (Seat term = 0; term < 12; ++term) {  // The successor's terms are lower.
    fleet.node(fleet.Leader(1)).TransferLeadership(1, fleet.node(term % 3 + 1).self());
    fleet.Run(100 * kMillisecond);
  }
  SUBCASE("cut off") { fleet.cluster.network.Isolate(3); }
  SUBCASE("stopped") { fleet.Kill({3}); }
  ResizeFleet(fleet, "PARTITIONS", 1);
  REQUIRE(fleet.Until([&] { return fleet.registry().map.groups() == 1; }));
  fleet.Write("second");
  ResizeFleet(fleet, "PARTITIONS", 2);
  fleet.Run(3 * kSecond);
  CHECK(fleet.Info(1, "partitions_empty") == "1");  // The new group lacks a replica.
  fleet.cluster.network.Heal();
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(Client(fleet.cluster, 3).Insist({"GET", fleet.KeyOf(1)}).text == "second");
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("resizing: a new group that loses its founder is founded again by another node") {
  Fleet fleet({.partitions = 1, .settings = {{"threads", "2"}}});
  fleet.Form();
  fleet.cluster.Spawn([&] { fleet.Ask(1, {"CLUSTER", "PARTITIONS", "2"}); });
  REQUIRE(fleet.cluster.WaitUntil([&] { return fleet.Leader(1) != 0; }, 10 * kSecond));
  const Seat founder = fleet.Leader(1);
  SUBCASE("it stays away") { fleet.Kill({founder}); }
  SUBCASE("it restarts without its log") { fleet.LoseLog(founder, 1); }
  REQUIRE(fleet.Until(
      [&] { return fleet.SeatOf(fleet.registry().placements[1].recreated) != founder; }));
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("resizing: the replication factor rises and falls") {
  Fleet fleet({.nodes = 5, .partitions = 2});
  fleet.Form();
  for (const uint32_t factor : {5U, 1U, 3U}) {
    ResizeFleet(fleet, "REPLICATION-FACTOR", factor);
    fleet.AwaitWhole();
    for (const auto& group : fleet.registry().placements) CHECK(group.replicas.size() == factor);
  }
  fleet.Kill({5});
  fleet.Run(kSecond);
  CHECK(fleet.Ask(1, {"CLUSTER", "REPLICATION-FACTOR", "1"}) ==
        "-ERR Node " + fleet.Name(5) + " is not connected");
  CHECK(fleet.Read() == "first");
}

TEST_CASE("resizing: an automatic cluster splits a partition that outgrows partition-size-max") {
  Fleet fleet({.nodes = 1, .partitions = 1, .settings = {{"partition-size-max", "1mb"}}});
  fleet.Form();
  REQUIRE(fleet.Ask(1, {"CLUSTER", "PARTITIONS", "AUTO"}) == "OK");
  const std::string value(50'000, 'v');
  fleet.Write(value);
  REQUIRE(fleet.Until([&] { return fleet.registry().map.partitions() > 1; }));
  fleet.AwaitWhole();
  CHECK(fleet.Read() == value);
}

TEST_CASE("resizing: one Redis stays whole when a new node replaces a dead one") {
  Fleet fleet({.traits = {"forwarding", "one-redis"},
               .nodes = 4,
               .settings = {{"partitions", "auto"}, {"heal-after", "3"}}});
  fleet.Form(/*spare=*/1);
  fleet.Kill({3});
  fleet.Run(kSecond);
  fleet.Start({4});
  REQUIRE(fleet.Until([&] { return fleet.PartitionsOn(4) == 1; }));
  fleet.Run(20 * kSecond);
  CHECK(fleet.registry().sizing.partitions == 1);
}

TEST_CASE("resizing: one Redis stays whole while each node holds all keys") {
  Fleet fleet({.traits = {"forwarding", "one-redis"},
               .nodes = 4,
               .settings = {{"partitions", "auto"}, {"partition-size-max", "1mb"}}});
  fleet.Form(/*spare=*/1);
  const std::string value(50'000, 'v');
  fleet.Write(value);
  fleet.Run(20 * kSecond);
  REQUIRE(fleet.registry().map.groups() == 1);
  uint32_t partitions = 0;
  SUBCASE("until there are more nodes than copies, and again after that") {
    fleet.Start({4});
    REQUIRE(fleet.Until([&] { return fleet.registry().map.partitions() == 4; }));
    fleet.AwaitWhole();
    for (Seat seat = 1; seat <= 4; ++seat) CHECK(fleet.PartitionsOn(seat) == 3);
    REQUIRE(fleet.Tell(1, "FORGET", 4) == "OK");
    fleet.AwaitState(4, Fleet::State::kRemoved);
    fleet.Shutdown(4);
    partitions = 1;
  }
  SUBCASE("until cluster clients can connect") {
    fleet.Shutdown(2);
    fleet.node(2).settings["redis-cluster-port"] = "7777";
    fleet.Start({2});
    partitions = 12;
  }
  REQUIRE(fleet.Until([&] { return fleet.registry().map.partitions() == partitions; }));
  CHECK(fleet.Read() == value);
}

}  // namespace
}  // namespace sim
