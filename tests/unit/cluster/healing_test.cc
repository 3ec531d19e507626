// Clusters that rebuild the replicas of dead nodes, and caches that continue with misses.
#include <doctest/doctest.h>

#include <algorithm>

#include "tests/unit/cluster/world.h"

namespace server {
namespace {

using Healing = HealingStatus::State;

constexpr uint64_t kHealAfterMs = 20'000;

void ForAllSettings(World& world, const std::function<void(Settings&)>& change) {
  for (int i = 1; i <= world.size(); ++i) change(world.SettingsOf(i));
}

void FormToHeal(World& world, uint64_t heal_after_ms = kHealAfterMs) {
  world.tick_ms = 50;
  ForAllSettings(world, [&](Settings& settings) {
    settings.heal_after = static_cast<int64_t>(heal_after_ms / 1000);
  });
  REQUIRE(world.RunUntil([&] { return world.AllFormed() && world.Quiet(); }));
  world.Run(2000);
}

void FormCache(World& world, int64_t copies) {
  ForAllSettings(world, [&](Settings& settings) {
    settings.heal_with_misses = true;
    settings.replication_factor = copies;
  });
  FormToHeal(world);
  REQUIRE(world.Newest().healing.leases_known);
}

const HealingStatus& HealingAt(World& world, int i) {
  return world.at(i).cluster->healer().status();
}

int VotesOn(World& world, int i) {
  return static_cast<int>(std::ranges::count_if(world.voters, [&](const auto& group) {
    return std::ranges::count(group.second, world.IdOf(i), NodeOf) != 0;
  }));
}

bool AllLedWithout(World& world, int i) {
  return std::ranges::all_of(world.voters, [&](const auto& group) {
    const int leader = world.LeaderOf(group.first);
    return leader != 0 && leader != i;
  });
}

// While it has a lease, the node must hold no replica that its partition has continued without.
void CheckFenced(World& world, int i) {
  if (world.at(i).lease_end_ms <= world.now()) return;
  for (const auto& [partition, host] : world.at(i).hosts) {
    const GroupRestart* restart = world.Newest().healing.RestartOf(partition);
    CHECK((restart == nullptr || !restart->Discards(host.replica)));
  }
}

}  // namespace

TEST_CASE("healing: five nodes, two of which die ten minutes apart, keep all partitions") {
  World world(5, 5, 1, /*partitions_wanted=*/8);
  FormToHeal(world, 300'000);
  for (const int victim : {world.LeaderOf(kControlGroup), 2}) {
    world.Stop(victim);
    const size_t copies = world.copies;
    world.Run(290'000);
    CHECK(world.copies == copies);
    CHECK(HealingAt(world, 1).state == Healing::kWaiting);
    CHECK(HealingAt(world, 1).under_replicated > 0);
    CHECK(HealingAt(world, 1).at_risk == HealingAt(world, 1).under_replicated);
    CHECK(AllLedWithout(world, victim));
    world.Run(victim == 2 ? 30'000 : 310'000);
    CHECK(VotesOn(world, victim) == 0);
    CHECK(HealingAt(world, 1) == HealingStatus());
    CHECK(world.voters[kControlGroup].size() == 3);
  }
}

TEST_CASE("healing: a node that returns early costs no copy, and a late one gets replicas again") {
  World world(4, 4, 2, /*partitions_wanted=*/8);
  FormToHeal(world);
  const size_t copies = world.copies;
  world.Stop(4);
  world.Run(kHealAfterMs - 2000);
  world.Start(4);
  world.Run(kHealAfterMs);
  CHECK(world.copies == copies);

  world.Stop(4);
  REQUIRE(world.RunUntil([&] { return VotesOn(world, 4) == 0; }));
  CHECK(Encode(world.Newest()).find(NameOf(4) + " active") != std::string::npos);  // For 0.1.0.
  world.Start(4);
  CHECK(world.RunUntil([&] { return VotesOn(world, 4) >= 5 && world.Quiet(); }));
}

TEST_CASE("healing: a hung node is rebuilt although its links stay open") {
  World world(4, 4, 12, /*partitions_wanted=*/4);
  FormToHeal(world);
  world.at(4).hung = world.at(4).deaf = true;
  CHECK(world.RunUntil([&] { return VotesOn(world, 4) == 0; }));
}

TEST_CASE("healing: a cluster goes on with misses only if all its nodes are set to") {
  World world(3, 3, 13, /*partitions_wanted=*/4);
  ForAllSettings(world, [](Settings& settings) { settings.replication_factor = 1; });
  FormToHeal(world);
  world.SettingsOf(world.LeaderOf(kControlGroup)).heal_with_misses = true;
  world.Run(3000);
  CHECK(world.Newest().healing.leases_since == 0);
}

TEST_CASE("healing: the timer survives a restart of the control group's leader") {
  World world(5, 5, 3, /*partitions_wanted=*/8);
  FormToHeal(world);
  const int leader = world.LeaderOf(kControlGroup);
  const int victim = leader % 5 + 1;
  world.Stop(victim);
  world.Run(kHealAfterMs - 6000);
  world.Stop(leader);
  world.Start(leader);
  world.Run(8000);
  CHECK(world.Newest().Find(world.IdOf(victim))->state == RegistryNode::State::kDead);
}

TEST_CASE("healing: nothing is rebuilt while it would do harm, and the status says why") {
  World world(5, 5, 4, /*partitions_wanted=*/8);
  FormToHeal(world);
  Healing reason = Healing::kOk;
  std::function<void()> remedy;
  SUBCASE("many nodes vanish") {
    reason = Healing::kTooManyMissing;
    world.Stop(4);
    remedy = [&] { world.Start(4); };
  }
  SUBCASE("a survivor has no room") {
    reason = Healing::kNoRoom;
    world.at(2).room = {.stored_bytes = 1 << 30, .spare_bytes = 1 << 20};
    remedy = [&] { world.at(2).room.spare_bytes = 1 << 30; };
  }
  SUBCASE("maintenance") {
    reason = Healing::kMaintenance;
    CHECK_FALSE(world.at(2).cluster->healer().RequestMaintenance(3600));
    world.Run(1000);
    CHECK(world.at(2).cluster->healer().MaintenanceOutcome() == "");
    remedy = [&] { CHECK_FALSE(world.at(3).cluster->healer().RequestMaintenance(0)); };
  }
  const size_t copies = world.copies;
  world.Stop(5);
  world.Run(2 * kHealAfterMs);
  CHECK(world.copies == copies);
  CHECK(HealingAt(world, 1).state == reason);
  remedy();
  CHECK(world.RunUntil([&] { return VotesOn(world, 5) == 0; }));
}

TEST_CASE("healing: three nodes keep a dead one's place, because no other could take it") {
  World world(3, 3, 5, /*partitions_wanted=*/4);
  FormToHeal(world);
  world.Stop(3);
  world.Run(2 * kHealAfterMs);
  CHECK(HealingAt(world, 1) == HealingStatus{4, 4, Healing::kTooFewNodes});
  CHECK(VotesOn(world, 3) == 5);
}

TEST_CASE("healing: a store with one or two copies says that it cannot rebuild") {
  int copies = 1;
  SUBCASE("one") {}
  SUBCASE("two") { copies = 2; }
  World world(3, 3, 5, /*partitions_wanted=*/6);
  ForAllSettings(world, [copies](Settings& settings) { settings.replication_factor = copies; });
  FormToHeal(world);
  world.Stop(3);
  world.Run(2 * kHealAfterMs);
  for (const int node : {1, 2}) {
    CHECK(HealingAt(world, node).state == Healing::kNoMajority);
    CHECK(HealingAt(world, node).under_replicated == 2 * copies);
  }
}

TEST_CASE("healing: the loss of one zone of three heals, even if it is the largest") {
  World world(0, 7, 6, /*partitions_wanted=*/8);
  for (const char* zone : {"a", "a", "b", "b", "c", "c", "c"}) {
    const int i = world.Add();
    world.SettingsOf(i).node_zone = zone;
    world.Start(i);
  }
  FormToHeal(world);
  for (const int i : {5, 6, 7}) world.Stop(i);
  CHECK(world.RunUntil(
      [&] { return VotesOn(world, 5) + VotesOn(world, 6) + VotesOn(world, 7) == 0; }));
}

TEST_CASE("healing: an upgraded store heals without a feature that 0.1.0 lacks") {
  World world(0, 4, 7, /*partitions_wanted=*/4);
  for (int i = 1; i <= 4; ++i) {
    world.at(world.Add()).features = {Feature::kDrain, Feature::kCalls};
    world.Start(i);
  }
  FormToHeal(world);
  world.Stop(4);
  CHECK(world.RunUntil([&] { return VotesOn(world, 4) == 0; }));
  CHECK_FALSE(world.Newest().features.Has(Feature::kHealing));
  CHECK(world.at(1).cluster->healer().RequestMaintenance(60).has_value());
}

TEST_CASE("healing: a cache continues within five seconds, after the old node has stopped") {
  for (uint64_t seed = 0; seed < 18; ++seed) {
    CAPTURE(seed);
    const int victim = static_cast<int>(seed % 3) + 1;
    const uint64_t fault = seed / 3 % 3;
    const int64_t copies = seed < 9 ? 1 : 2;
    World world(3, 3, seed, /*partitions_wanted=*/6);
    FormCache(world, copies);
    world.delay_percent = 10;
    const Registry before = world.Newest();
    const auto until = [&](const std::function<bool()>& done, uint64_t ms) {
      return world.RunUntil(
          [&] {
            CheckFenced(world, victim);
            return done();
          },
          ms);
    };
    if (fault == 0) world.Stop(victim);
    world.at(victim).cut = fault == 1;
    world.at(victim).deaf = fault == 2;
    REQUIRE(until([&] { return VotesOn(world, victim) == 1; }, 5000));
    CHECK(world.at(victim).lease_end_ms <= world.now());
    for (const auto& [partition, restart] : world.Newest().healing.restarts) {
      const bool survives = before.placements[partition].ReplicaOn(restart.heir) == restart.heir;
      CHECK(survives == (copies == 2));
    }

    world.at(victim).cut = world.at(victim).deaf = false;
    if (fault == 0) world.Start(victim);
    CHECK(until([&] { return VotesOn(world, victim) > 2 && world.Quiet(); }, 60'000));
    CHECK(until([&] { return world.Newest().healing.restarts.empty(); }, 2000));
    CHECK(world.at(victim).lease_end_ms > world.now());
  }
}

TEST_CASE(
    "healing: a cache keeps its keys through a short cut and the loss of its control leader") {
  World world(3, 3, 8, /*partitions_wanted=*/6);
  FormCache(world, 1);
  const int leader = world.LeaderOf(kControlGroup);
  world.at(leader).cut = true;
  for (int step = 0; step < 25; ++step) {
    world.Run(50);
    for (int i = 1; i <= 3; ++i) CHECK(world.at(i).lease_end_ms > world.now());
  }
  world.at(leader).cut = false;
  world.Run(5000);
  CHECK(world.Newest().healing.restart_count == 0);
}

TEST_CASE("healing: a cache never continues from files that may lack a write") {
  World world(3, 3, 9, /*partitions_wanted=*/6);
  FormCache(world, 1);
  world.at(3).reach = {.term = 1, .index = 5};
  const size_t replicas = world.at(3).hosts.size() - 1;
  world.Stop(3);
  world.LoseAll(3);
  world.Start(3);
  REQUIRE(world.RunUntil([&] { return world.Quiet(); }, 5000));
  CHECK(world.Newest().healing.restart_count == replicas);
}

TEST_CASE("healing: a cache waits for the only copy of a node that is restarted on purpose") {
  World world(3, 3, 10, /*partitions_wanted=*/6);
  FormCache(world, 1);
  SUBCASE("it has shut down with its log") {
    world.SettingsOf(3).appendonly = true;
    world.at(3).cluster->SetUnfit(Unfit::kStopping);
  }
  SUBCASE("maintenance is on") {
    CHECK_FALSE(world.at(1).cluster->healer().RequestMaintenance(25));
  }
  world.Run(100);
  world.Stop(3);
  world.Run(15'000);
  world.Start(3);
  world.Run(20'000);
  CHECK(world.Newest().healing.restart_count == 0);
  CHECK(world.at(3).lease_end_ms > world.now());
  world.Stop(3);
  CHECK(world.RunUntil([&] { return VotesOn(world, 3) == 1; }, 5000));
}

TEST_CASE("healing: a cache of two nodes needs no leases, which one death would end") {
  World world(2, 2, 11, /*partitions_wanted=*/4);
  ForAllSettings(world, [](Settings& settings) {
    settings.heal_with_misses = true;
    settings.replication_factor = 1;
  });
  FormToHeal(world);
  CHECK(world.at(1).lease_end_ms == UINT64_MAX);
}

}  // namespace server
