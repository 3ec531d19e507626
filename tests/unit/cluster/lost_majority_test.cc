// Clusters that lose the majority of their control group, or of a partition, for good.
#include <doctest/doctest.h>

#include <algorithm>

#include "server/cluster/healing/absent_members.h"
#include "tests/unit/cluster/world.h"

namespace server {
namespace {

constexpr raft::Position kWritten = {.term = 2, .index = 7};

// Waits until every group has all the replicas that the members can hold.
void RunUntilWhole(World& world, size_t members) {
  for (int i = 1; i <= world.size(); ++i) world.at(i).reach = kWritten;
  const bool whole = world.RunUntil(
      [&] {
        if (world.voters.size() <= static_cast<size_t>(world.partitions)) return false;
        const Registry& registry = world.Newest();
        if (registry.nodes.size() - registry.RemovedNodes().size() != members) return false;
        const auto is_whole = [&](const GroupPlacement& group, size_t wanted) {
          return group.replicas.size() == wanted &&
                 std::ranges::none_of(group.replicas,
                                      [&](raft::NodeId id) { return registry.IsRemoved(id); });
        };
        const size_t replicas = std::min<size_t>(members, registry.replication_factor);
        return std::ranges::all_of(registry.placements,
                                   [&](const auto& group) { return is_whole(group, replicas); }) &&
               is_whole(registry.control, members < 3   ? 1
                                          : members < 5 ? 3
                                                        : 5) &&
               world.Quiet();
      },
      300'000);
  INFO(world.WhyNotQuiet() << "\n" << Encode(world.Newest()));
  REQUIRE(whole);
}

void Replace(World& world, int i) {
  world.Stop(i);
  const int fresh = world.Add(world.at(i).address);
  world.at(fresh).reach = kWritten;
  world.Start(fresh);
}

bool Mentions(const std::optional<std::string>& text, const std::string& words) {
  INFO(text.value_or("(nothing)"));
  return text && text->find(words) != std::string::npos;
}

std::string GiveUp(World& world, int at, const std::vector<int>& nodes) {
  std::vector<std::string> names;
  for (const int i : nodes) names.push_back(NameOf(i));
  const auto result = world.at(at).cluster->GiveUp(names);
  return result ? "OK " + *result : result.error();
}

}  // namespace

TEST_CASE("majority: the control group recovers when all its members are back") {
  World world(3, 3, 1, /*partitions_wanted=*/4);
  RunUntilWhole(world, 3);
  world.at(3).reach.index += 1;
  SUBCASE("two with empty disks") {
    for (const int i : {1, 2}) Replace(world, i);
  }
  SUBCASE("two with damaged logs") {
    for (const int i : {1, 2}) world.Stop(i);
    for (const int i : {1, 2}) world.Damage(i, kControlGroup);
    for (const int i : {1, 2}) world.Start(i);
  }
  REQUIRE(world.RunUntil([&] { return world.Newest().control.recreated != raft::kNobody; }));
  CHECK(NodeOf(world.Newest().control.recreated) == world.IdOf(3));
  RunUntilWhole(world, 3);
}

TEST_CASE("majority: the control group waits for a member that is only away") {
  World world(3, 3, 1, 4);
  RunUntilWhole(world, 3);
  world.Stop(2);
  Replace(world, 1);
  world.Run(30'000);
  CHECK(world.Newest().revision == 1);
  world.Start(2);
  RunUntilWhole(world, 3);
  CHECK(EpochOf(world.Newest().revision) == 0);
}

TEST_CASE("majority: an operator continues from the survivor, and the others return in vain") {
  World world(3, 3, 1, 4);
  RunUntilWhole(world, 3);
  CHECK(Mentions(GiveUp(world, 3, {1}), "is connected"));
  for (const int i : {1, 2}) world.Stop(i);
  world.Run(1000);
  CHECK(Mentions(GiveUp(world, 3, {1, 2}), "has not been out of reach"));
  world.Run(10'000);
  CHECK(Mentions(world.at(3).cluster->Forget(NameOf(1)), NameOf(1) + " " + NameOf(2) + " FORCE"));
  CHECK(Mentions(GiveUp(world, 3, {1}), "name them too: " + NameOf(2)));
  CHECK(GiveUp(world, 3, {1, 2}) ==
        "OK 4 of 4 partitions (0 1 2 3) may lose their latest writes; the latest changes to users, "
        "passwords and functions may be lost");
  RunUntilWhole(world, 1);

  const Registry registry = world.Newest();
  for (const int i : {1, 2}) world.Start(i);
  RunUntilWhole(world, 1);
  CHECK(world.Newest() == registry);
  CHECK(world.at(1).hosts.empty());
  CHECK(world.at(1).data.size() == 5);  // They may hold writes that the survivor lacks.
  world.Run(1000);
  world.at(1).cluster->OnLeader(0, raft::kNobody, 1000);  // Its old replica closes.
  CHECK(world.at(1).cluster->KnowsLeaders());
  Registry rival = *world.at(3).saved;
  rival.revision += kRevisionsPerEpoch;
  rival.Find(world.IdOf(1))->state = RegistryNode::State::kActive;
  world.at(3).cluster->OnFrame(NameOf(1), PeerFrame::kRegistry, Encode(rival));
  CHECK(*world.at(3).saved == registry);
  for (int i = 0; i < 2; ++i) world.Start(world.Add());
  RunUntilWhole(world, 3);
}

TEST_CASE("majority: a cluster of two continues without the only voter of its control group") {
  World world(2, 2, 1, 4);
  RunUntilWhole(world, 2);
  const int voter = world.LeaderOf(kControlGroup);
  world.Stop(voter);
  world.Run(6000);
  CHECK(GiveUp(world, 3 - voter, {voter}).starts_with("OK"));
  RunUntilWhole(world, 1);
}

TEST_CASE("majority: FORGET refuses what it cannot move, and FORCE gives those data up") {
  for (const int64_t factor : {1, 2, 3}) {
    CAPTURE(factor);
    World world(3, 3, 1, 6);
    for (int i = 1; i <= 3; ++i) world.SettingsOf(i).replication_factor = factor;
    RunUntilWhole(world, 3);
    world.Stop(3);
    world.Run(6000);
    const std::string loss = factor == 1   ? "lose all keys"
                             : factor == 2 ? "may lose their latest writes"
                                           : "nothing is lost";
    if (factor < 3) CHECK(Mentions(world.at(1).cluster->Forget(NameOf(3)), loss));
    const std::string reply = GiveUp(world, 1, {3});
    CHECK(reply.starts_with("OK"));
    CHECK(reply.ends_with(loss));
    RunUntilWhole(world, 2);
    CHECK(EpochOf(world.Newest().revision) == 0);
  }
}

TEST_CASE("majority: a node that returns before it is given up stays a member") {
  World world(3, 3, 1, 4);
  RunUntilWhole(world, 3);
  world.Stop(3);
  world.Run(6000);
  REQUIRE(GiveUp(world, 1, {3}).starts_with("OK"));
  world.Start(3);
  world.Run(1000);
  world.Stop(3);
  world.Run(20'000);
  CHECK(world.Newest().IsMember(NameOf(3)));
}

TEST_CASE("majority: there is a deputy only if all members agree on the revision and the absent") {
  World world(3, 3, 1, 4);
  RunUntilWhole(world, 3);
  const Registry registry = world.Newest();
  ControlFacts facts;
  for (const int i : {2, 3}) {
    NodeFacts& node = facts.nodes.emplace_back();
    node.name = NameOf(i);
    node.connected = true;
    node.registry = registry.revision;
    node.absent = std::vector<std::string>{NameOf(1)};
  }
  REQUIRE(DeputyOf(registry, facts) == world.IdOf(2));
  NodeFacts& other = facts.nodes.back();
  SUBCASE("one still reaches the absent node") { other.absent.clear(); }
  SUBCASE("one does not reach the deputy") { other.absent.push_back(NameOf(2)); }
  SUBCASE("one has another revision") { ++other.registry; }
  CHECK(DeputyOf(registry, facts) == raft::kNobody);
}

// World checks that no revision has two texts, and that no group restarts while it could be led.
TEST_CASE("majority: amid crashes, lost disks and returning nodes there is one control group") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    const int founders = 3 + static_cast<int>(seed % 3);
    World world(founders, founders, seed, 3);
    RunUntilWhole(world, static_cast<size_t>(founders));
    world.drop_percent = 10;
    world.delay_percent = world.duplicate_percent = 30;
    world.lose_edit_outcomes = true;
    const auto is_member = [&](int i) { return world.Newest().IsMember(NameOf(i)); };
    const int survivor = static_cast<int>(world.random.Between(1, 3));
    std::set<int> replaced;
    for (int round = 0; round < 8; ++round) {
      std::vector<int> down;
      for (int i = 1, nodes = world.size(); i <= nodes; ++i) {
        const bool up = world.at(i).cluster != nullptr;
        const uint64_t dice = world.random.Below(10);
        if (!up && !replaced.contains(i) && (dice < 3 || i == survivor)) {
          world.at(i).dies_in = -1;
          world.Start(i);
        } else if (up && dice == 0) {
          world.DieIn(i, static_cast<int>(world.random.Below(10)));
        } else if (up && dice < 4 && i != survivor && is_member(i)) {
          world.Stop(i);
        } else if (up && dice < 7 && i != survivor && is_member(i) && nodes < 9) {
          Replace(world, i);
          replaced.insert(i);
        }
        if (world.at(i).cluster == nullptr && is_member(i)) down.push_back(i);
      }
      world.Run(4000 + world.random.Below(4000));
      std::erase_if(down, [&](int i) { return i == survivor || !is_member(i); });
      if (world.at(survivor).cluster != nullptr && !down.empty()) GiveUp(world, survivor, down);
      world.Run(10 + world.random.Below(1500));
    }
    for (int i = 1; i <= world.size(); ++i) {
      world.at(i).dies_in = -1;
      if (world.at(i).cluster == nullptr && !replaced.contains(i)) world.Start(i);
    }
    world.Run(15'000);
    // A node that was removed before it got its first registry never gets one.
    for (int i = 1; i <= world.size(); ++i) {
      if (!world.at(i).saved && world.Newest().IsRemoved(world.IdOf(i))) world.Stop(i);
    }
    const Registry& registry = world.Newest();
    RunUntilWhole(world, registry.nodes.size() - registry.RemovedNodes().size());
  }
}

}  // namespace server
