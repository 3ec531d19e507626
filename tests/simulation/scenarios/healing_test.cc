// Clusters that rebuild the replicas of dead nodes, and caches that continue with misses.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

constexpr Time kHealAfter = 10 * kSecond;

Plan HealingStore(size_t nodes, uint32_t copies = 3) {
  return {.nodes = nodes, .replicas = copies, .settings = {{"heal-after", "10"}}};
}

Plan HealingCache(uint32_t copies, bool logged = false) {
  return {.traits = {"cache"},
          .partitions = 3,
          .replicas = copies,
          .logged = logged,
          .synced = false,
          .keeps_data = false};
}

TEST_CASE("healing: five nodes, two of which die one after the other, keep all keys") {
  Fleet fleet(HealingStore(5));
  fleet.Form();
  for (int death = 0; death < 2; ++death) {
    const Seat victim = fleet.Leader();
    const auto before = fleet.registry().placements;
    const std::string held = std::to_string(fleet.PartitionsOn(victim));
    fleet.Kill({victim});
    CHECK(fleet.Read() == "first");
    fleet.Run(kHealAfter / 2);
    const Seat witness = fleet.Leader();
    CHECK(fleet.registry().placements == before);
    CHECK(fleet.Info(witness, "cluster_healing") == "waiting");
    CHECK(fleet.Info(witness, "cluster_partitions_under_replicated") == held);
    CHECK(fleet.Info(witness, "cluster_partitions_at_risk") == held);
    fleet.AwaitState(victim, Fleet::State::kDead);
    fleet.Run(kSecond);
    CHECK(fleet.Info(witness, "cluster_healing") == "ok");
    CHECK(fleet.Info(witness, "cluster_partitions_at_risk") == "0");
  }
  CHECK(fleet.Read() == "first");
}

TEST_CASE("healing: a node that returns early costs no copy, and a late one gets replicas again") {
  Fleet fleet(HealingStore(4));
  fleet.Form();
  const auto before = fleet.registry().placements;
  fleet.Kill({4});
  fleet.Run(kHealAfter - 2 * kSecond);
  fleet.Start({4});
  fleet.Run(kHealAfter);
  CHECK(fleet.registry().placements == before);

  fleet.Kill({4});
  fleet.AwaitState(4, Fleet::State::kDead);
  fleet.Write("second");
  fleet.Start({4});
  fleet.AwaitState(4, Fleet::State::kActive);
  CHECK(fleet.PartitionsOn(4) == 3);
  CHECK(fleet.Read() == "second");
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("healing: a move whose target dies goes back without wiping a voter") {
  for (const uint32_t copies : {1U, 2U}) {
    CAPTURE(copies);
    Fleet fleet(
        {.nodes = 4, .partitions = 8, .replicas = copies, .settings = {{"heal-after", "1"}}});
    fleet.Form(/*spare=*/1);
    fleet.node(4).faults.disk_delay_max = kSecond;
    fleet.Start({4});
    REQUIRE(fleet.Until([&] { return fleet.PartitionsOn(4) != 0; }));
    fleet.Kill({4});
    fleet.AwaitState(4, Fleet::State::kDead);
    CHECK(fleet.Read() == "first");
  }
}

TEST_CASE("healing: a hung node is rebuilt although its links stay open") {
  Fleet fleet(HealingStore(4));
  fleet.Form();
  fleet.node(4).Pause(600 * kSecond);
  fleet.AwaitState(4, Fleet::State::kDead);
}

TEST_CASE("healing: the timer survives a restart of the control group's leader") {
  Fleet fleet({.nodes = 5, .settings = {{"heal-after", "15"}}});
  fleet.Form();
  const Seat leader = fleet.Leader();
  const Seat victim = leader % 5 + 1;
  fleet.Kill({victim});
  fleet.Run(9 * kSecond);
  fleet.Kill({leader});
  fleet.Start({leader});
  fleet.Run(8 * kSecond);
  CHECK(fleet.StateOf(victim) == Fleet::State::kDead);
}

TEST_CASE("healing: nothing is rebuilt while it would do harm, and the status says why") {
  Fleet fleet(HealingStore(5));
  fleet.Form();
  const auto before = fleet.registry().placements;
  const auto reason_after = [&](Time time) {
    fleet.Run(time);
    CHECK(fleet.registry().placements == before);
    return fleet.Info(1, "cluster_healing");
  };
  fleet.Kill({4, 5});
  CHECK(reason_after(kHealAfter + 2 * kSecond) == "too-many-missing");
  CHECK(fleet.Ask(2, {"CLUSTER", "MAINTENANCE", "3600"}) == "OK");
  fleet.Start({4});
  CHECK(reason_after(7 * kSecond) == "maintenance");
  CHECK(fleet.Ask(2, {"CONFIG", "SET", "maxmemory", "1"}) == "OK");
  fleet.Run(kSecond);
  CHECK(fleet.Ask(3, {"CLUSTER", "MAINTENANCE", "OFF"}) == "OK");
  CHECK(reason_after(2 * kSecond) == "no-room");
  CHECK(fleet.Ask(2, {"CONFIG", "SET", "maxmemory", "0"}) == "OK");
  fleet.AwaitState(5, Fleet::State::kDead);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("healing: a store of three nodes says why it cannot rebuild, and keeps the replicas") {
  for (const uint32_t copies : {1U, 2U, 3U}) {
    CAPTURE(copies);
    Fleet fleet(HealingStore(3, copies));
    fleet.Form();
    const size_t held = fleet.PartitionsOn(3);
    fleet.Kill({3});
    fleet.Run(kHealAfter + 3 * kSecond);
    for (Seat seat = 1; seat <= 2; ++seat) {
      CHECK(fleet.Info(seat, "cluster_healing") == (copies == 3 ? "too-few-nodes" : "no-majority"));
      CHECK(fleet.Info(seat, "cluster_partitions_under_replicated") == std::to_string(held));
    }
    CHECK(fleet.PartitionsOn(3) == held);
    fleet.Start({3});
    CHECK(fleet.Read() == "first");
  }
}

TEST_CASE("healing: the loss of one zone of three heals, even if it is the largest") {
  Fleet fleet(HealingStore(7));
  for (Seat seat = 1; seat <= 7; ++seat)
    fleet.node(seat).settings["node-zone"] = "aabbccc"[seat - 1];
  fleet.Form();
  fleet.Kill({5, 6, 7});
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("healing: a cluster goes on with misses only if all its nodes are set to") {
  Fleet fleet(HealingStore(3, 1));
  for (Seat seat = 1; seat <= 2; ++seat) fleet.node(seat).settings["heal-with-misses"] = "yes";
  fleet.Form();
  fleet.node(3).TransferLeadership(server::kControlGroup, fleet.node(1).self());
  fleet.Run(3 * kSecond);
  CHECK(fleet.registry().healing.leases_since == 0);
}

TEST_CASE("healing: a cache continues within five seconds, after the old node has stopped") {
  for (uint32_t variant = 0; variant < 18; ++variant) {
    CAPTURE(variant);
    const uint32_t partition = variant % 3;
    const uint32_t fault = variant / 3 % 3;
    const uint32_t copies = variant / 9 + 1;
    Fleet fleet(HealingCache(copies));
    fleet.Form();
    REQUIRE(fleet.registry().healing.leases_known);
    const Seat victim = fleet.Leader(partition);
    const std::string key = fleet.KeyOf(partition);
    if (fault == 0) fleet.Kill({victim});
    if (fault == 1) fleet.cluster.network.Isolate(victim);
    for (Seat from = 1; fault == 2 && from <= 3; ++from) fleet.cluster.network.Cut(from, victim);
    REQUIRE(fleet.Until(
        [&] { return fleet.Leader(partition) != 0 && fleet.Leader(partition) != victim; },
        5 * kSecond));
    CHECK(fleet.Ask(victim, {"GET", key}).starts_with("-"));
    Client client(fleet.cluster, victim % 3 + 1);
    CHECK(TextOf(client.Insist({"GETSET", key, "second"})) == (copies == 2 ? "first" : "nil"));

    fleet.cluster.network.Heal();
    fleet.StartStopped();
    CHECK(fleet.Until([&] {
      CHECK(fleet.Ask(victim, {"GET", key}) != "first");
      return fleet.registry().healing.restarts.empty() && fleet.IsWhole();
    }));
    CHECK(fleet.Read() == (copies == 2 ? "first second" : "first nil second"));
  }
}

TEST_CASE("healing: a cache keeps serving while its control group's leader is briefly cut off") {
  Fleet fleet(HealingCache(1));
  fleet.Form();
  fleet.cluster.network.Isolate(fleet.Leader());
  fleet.cluster.After(kSecond, [&] { fleet.cluster.network.Heal(); });
  for (uint32_t step = 0; step < 100; ++step) {
    CHECK(fleet.Ask(fleet.Leader(step % 3), {"GET", fleet.KeyOf(step % 3)}) == "first");
    fleet.Run(50 * kMillisecond);
  }
  CHECK(fleet.registry().healing.restart_count == 0);
}

TEST_CASE("healing: a cache never continues from files that may lack a write") {
  Fleet fleet(HealingCache(1, /*logged=*/true));
  fleet.Form();
  fleet.Write("second");
  fleet.node(3).LosePower();
  fleet.Start({3});
  CHECK(fleet.Read() == "nil second");
  CHECK(fleet.registry().healing.restart_count == 1);
}

TEST_CASE("healing: a cache does not wait for a voter whose successor has left the placement") {
  Plan plan = HealingCache(3);
  plan.nodes = 4;
  plan.partitions = 1;
  plan.settings["heal-after"] = "5";
  Fleet fleet(plan);
  fleet.Form();
  const Seat leader = fleet.Leader(0);
  Seat follower = 1;
  while (follower == leader || fleet.ReplicaOn(follower, 0) == raft::kNobody) ++follower;
  fleet.Kill({follower});
  fleet.Start({follower});
  REQUIRE(fleet.Until([&] { return fleet.node(follower).replica(0) != nullptr; }));
  fleet.Kill({follower});
  REQUIRE(fleet.Until([&] { return fleet.ReplicaOn(follower, 0) == raft::kNobody; }));
  fleet.Kill({leader});
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "nil");
}

TEST_CASE("healing: a cache waits for the only copy of a node that is restarted on purpose") {
  Fleet fleet(HealingCache(1, /*logged=*/true));
  fleet.Form();
  SUBCASE("it has shut down with its log") { fleet.Shutdown(3); }
  SUBCASE("maintenance is on") {
    CHECK(fleet.Ask(1, {"CLUSTER", "MAINTENANCE", "25"}) == "OK");
    fleet.Kill({3});
  }
  fleet.Run(15 * kSecond);
  fleet.Start({3});
  CHECK(fleet.Read() == "first");
  fleet.Run(16 * kSecond);
  fleet.Kill({3});
  CHECK(fleet.Until([&] { return fleet.PartitionsOn(3) == 0; }, 5 * kSecond));
}

TEST_CASE("healing: a partition that has gone on with misses can later recover without them") {
  Fleet fleet(HealingCache(1));
  fleet.Form();
  fleet.Kill({3});
  CHECK(fleet.Read() == "first nil");
  REQUIRE(fleet.Ask(1, {"CLUSTER", "REPLICATION-FACTOR", "3"}) == "OK");
  fleet.Kill({1, 2});
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.registry().healing.restarts.empty());
}

Plan CacheOfThreeCopies(size_t nodes) {
  Plan plan = HealingCache(3);
  plan.nodes = nodes;
  plan.partitions = 12;
  return plan;
}

TEST_CASE("healing: a cache keeps all keys when two of five nodes stop in order") {
  Fleet fleet(CacheOfThreeCopies(5));
  fleet.Form();
  SUBCASE("one after the other") {
    fleet.Shutdown(4);
    fleet.Shutdown(5);
  }
  SUBCASE("at once") {
    fleet.cluster.Together({[&] { fleet.Shutdown(4); }, [&] { fleet.Shutdown(5); }});
  }
  CHECK(fleet.Read() == "first");
  fleet.Write("second");
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "second");
}

TEST_CASE("healing: a cache with logs keeps all keys when two of five nodes crash and return") {
  Plan plan = CacheOfThreeCopies(5);
  plan.logged = plan.synced = true;
  Fleet fleet(plan);
  fleet.Form();
  fleet.Kill({4, 5});
  fleet.Run(10 * kSecond);
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("healing: a cache serves after most of its control group has stopped in order") {
  Fleet fleet(CacheOfThreeCopies(5));
  fleet.Form();
  for (Seat seat = 3; seat <= 5; ++seat) fleet.Shutdown(seat);
  fleet.Run(10 * kSecond);
  const uint32_t partition = fleet.node(1).replicas().begin()->first;
  CHECK(TextOf(Client(fleet.cluster, 1).Insist({"GET", fleet.KeyOf(partition)})) == "first");
}

TEST_CASE("healing: a cache of three copies never continues from the one that has missed a write") {
  for (const Seat nodes : {Seat{3}, Seat{5}}) {
    CAPTURE(nodes);
    Fleet fleet(CacheOfThreeCopies(nodes));
    fleet.Form();
    std::vector<Seat> seats = {fleet.Leader(0)};
    for (Seat seat = 1; seat <= nodes; ++seat) {
      if (seat != seats[0] && fleet.node(seat).replicas().contains(0)) seats.push_back(seat);
    }
    fleet.cluster.network.Cut(seats[0], seats[2]);
    REQUIRE(fleet.Ask(seats[0], {"SET", fleet.KeyOf(0), "second"}) == "OK");
    fleet.Kill({seats[0], seats[1]});
    fleet.Run(kSecond);
    fleet.cluster.network.Heal();
    if (nodes == 3) fleet.StartStopped();
    CHECK(TextOf(Client(fleet.cluster, seats[2]).Insist({"GET", fleet.KeyOf(0)})) == "nil");
  }
}

TEST_CASE("healing: a cache of two nodes needs no leases, which one death would end") {
  Fleet fleet(HealingCache(1));
  fleet.Form(/*spare=*/1);
  const Seat survivor = 3 - fleet.Leader();
  const uint32_t partition = fleet.node(survivor).replicas().begin()->first;
  fleet.Kill({fleet.Leader()});
  fleet.Run(5 * kSecond);
  CHECK(fleet.Ask(survivor, {"GET", fleet.KeyOf(partition)}) == "first");
}

}  // namespace
}  // namespace sim
