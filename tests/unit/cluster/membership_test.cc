// Members that come, go, are replaced and lose their disks.
#include <doctest/doctest.h>

#include <algorithm>

#include "tests/unit/cluster/world.h"

namespace server {
namespace {

void Form(World& world) {
  const bool formed = world.RunUntil([&] { return world.AllFormed() && world.Quiet(); });
  INFO(world.WhyNotQuiet());
  REQUIRE(formed);
}

void RunUntilQuiet(World& world, const std::function<bool()>& done, uint64_t ms_max = 200'000) {
  const bool quiet = world.RunUntil([&] { return done() && world.Quiet(); }, ms_max);
  INFO("revision " << world.Newest().revision << ": " << world.WhyNotQuiet());
  REQUIRE(quiet);
}

size_t ReplicasHeldBy(const Registry& registry, raft::NodeId node) {
  size_t count = 0;
  for (const GroupPlacement& place : registry.placements) {
    count += place.ReplicaOn(node) != raft::kNobody ? 1 : 0;
  }
  return count;
}

raft::NodeId ReplicaOf(const World& world, int i, uint32_t partition) {
  return world.Newest().PlacementOf(partition)->ReplicaOn(world.IdOf(i));
}

}  // namespace

TEST_CASE("membership: founders know each other, and nothing changes while nothing happens") {
  World world(3, 3);
  Form(world);
  world.Run(20'000);
  CHECK(world.Newest().revision == 1);
  CHECK(world.at(1).cluster->registry()->control.replicas.size() == 3);
  for (int i = 1; i <= 3; ++i) {
    CHECK(world.at(i).hosts.size() == 17);
    CHECK(world.at(i).hosts.at(0).founders.size() == 3);
  }
}

TEST_CASE("membership: a lost replica comes back under a new generation, the others stay") {
  World world(3, 3);
  Form(world);
  world.Damage(2, 5);
  CHECK(world.at(2).hosts.count(5) == 0);
  RunUntilQuiet(world, [&] { return world.Newest().revision == 2; });
  CHECK(GenerationOf(ReplicaOf(world, 2, 5)) == 1);
  CHECK(world.at(2).hosts.at(5).founders.empty());
  CHECK(world.at(2).keeper->lost().empty());
  CHECK(GenerationOf(ReplicaOf(world, 2, 6)) == 0);
  // And again, and of the control group too.
  world.Damage(2, 5);
  world.Damage(3, kControlGroup);
  RunUntilQuiet(world, [&] { return world.Newest().revision > 2; });
  CHECK(GenerationOf(ReplicaOf(world, 2, 5)) == 2);
  CHECK(GenerationOf(ReplicaOf(world, 3, kControlGroup)) == 1);
}

TEST_CASE("membership: a node that restarts cleanly does not trust again what it had lost") {
  World world(3, 3);
  Form(world);
  world.at(1).cut = world.at(3).cut = true;  // Nobody can give it a new generation.
  world.Damage(2, 5);
  world.Run(2000);
  world.Stop(2);
  world.Start(2);
  CHECK(world.at(2).hosts.count(5) == 0);
  REQUIRE(world.at(2).keeper->lost().size() == 1);
  CHECK(world.at(2).keeper->lost()[0].partition == 5);
  world.at(1).cut = world.at(3).cut = false;
  RunUntilQuiet(world, [&] { return world.Newest().revision > 1; });
}

TEST_CASE("membership: while a group has no leader none of its replicas is given up") {
  World world(3, 3);
  Form(world);
  world.Damage(1, 5);
  world.Damage(2, 5);
  world.Damage(3, 5);
  world.Run(20'000);
  CHECK(world.Newest().PlacementOf(5)->replicas == world.voters[5]);
  for (int i = 1; i <= 3; ++i) CHECK(world.at(i).data.count(5) == 1);
}

TEST_CASE("membership: a node with an empty disk takes the place of its namesake") {
  World world(5, 5);
  Form(world);
  const raft::NodeId old = world.IdOf(2);
  const size_t held = ReplicasHeldBy(world.Newest(), old);
  const bool controls = world.Newest().control.ReplicaOn(old) != raft::kNobody;
  const Registry before = world.Newest();
  world.Stop(2);
  const int fresh = world.Add(world.at(2).address);
  world.Start(fresh);
  world.Run(2000);
  CHECK_FALSE(world.Newest().IsMember(NameOf(world.at(fresh).number)));  // Not at once.
  RunUntilQuiet(world, [&] { return world.Newest().revision > 1; });

  const Registry registry = world.Newest();
  CHECK(ReplicasHeldBy(registry, world.IdOf(fresh)) == held);
  CHECK(ReplicasHeldBy(registry, old) == 0);
  CHECK((registry.control.ReplicaOn(world.IdOf(fresh)) != raft::kNobody) == controls);
  CHECK(registry.Find(old)->state == RegistryNode::State::kRemoved);
  for (uint32_t id = 0; id < 16; ++id) {  // Nobody else's replicas moved.
    for (const raft::NodeId replica : before.placements[id].replicas) {
      if (NodeOf(replica) != old) CHECK(registry.placements[id].ReplicaOn(replica) == replica);
    }
  }
  world.Run(10'000);
  CHECK(world.Newest() == registry);  // Nor do they move later.

  // The old node returns, learns that it was removed, and wipes its replicas.
  world.Start(2);
  world.Run(10'000);
  CHECK(world.at(2).cluster->registry()->revision == registry.revision);
  CHECK(world.at(2).hosts.empty());
  CHECK(world.at(2).data.empty());
  CHECK(world.Newest() == registry);
}

TEST_CASE("membership: nobody takes the place of a node that is there") {
  World world(3, 3);
  Form(world);
  const int fresh = world.Add(world.at(2).address);
  world.Start(fresh);
  world.Run(20'000);
  CHECK(world.Newest().revision == 1);
  CHECK_FALSE(world.at(fresh).cluster->formed());
  CHECK(world.at(fresh).cluster->Trouble().starts_with("cluster " + world.Newest().cluster_id));
}

TEST_CASE("membership: a node that is added takes its share, a few partitions at a time") {
  World world(3, 3);
  Form(world);
  world.unsettled_max = 0;
  for (int count = 4; count <= 6; ++count) {
    world.Start(world.Add());
    REQUIRE(world.RunUntil([&] {
      return world.Newest().nodes.size() == static_cast<size_t>(count) && world.Quiet();
    }));
    REQUIRE(world.RunUntil(
        [&] {
          const uint64_t revision = world.Newest().revision;
          world.Run(3000);
          return world.Newest().revision == revision && world.Quiet();
        },
        200'000));
    const size_t most = (16 * 3 + static_cast<size_t>(count) - 1) / static_cast<size_t>(count);
    for (int i = 1; i <= count; ++i) {
      CHECK(ReplicasHeldBy(world.Newest(), world.IdOf(i)) <= most);
      CHECK(ReplicasHeldBy(world.Newest(), world.IdOf(i)) > 0);
    }
    for (const GroupPlacement& place : world.Newest().placements) CHECK(place.replicas.size() == 3);
  }
  CHECK(world.unsettled_max <= World::kMovesAtOnce);
  CHECK(world.Newest().control.replicas.size() == 5);
}

TEST_CASE("membership: a node that is to leave hands everything over first") {
  World world(5, 5);
  Form(world);
  const Registry before = world.Newest();
  world.unsettled_max = 0;
  CHECK(world.at(1).cluster->Forget("nobody").has_value());
  const int leaving = 2;
  REQUIRE_FALSE(world.at(1).cluster->Forget(NameOf(leaving)).has_value());
  REQUIRE(world.RunUntil(
      [&] {
        const RegistryNode* node = world.Newest().Find(world.IdOf(leaving));
        return node->state == RegistryNode::State::kRemoved && world.Quiet();
      },
      200'000));
  CHECK(world.at(leaving).hosts.empty());
  CHECK(world.at(leaving).data.empty());
  CHECK(world.unsettled_max <= World::kMovesAtOnce);
  CHECK(world.Newest().control.ReplicaOn(world.IdOf(leaving)) == raft::kNobody);
  CHECK(world.at(1).cluster->Forget(NameOf(leaving)).has_value());
}

TEST_CASE("membership: three nodes become one and three again") {
  World world(3, 3);
  Form(world);
  for (const int leaving : {1, 2}) {
    REQUIRE_FALSE(world.at(3).cluster->Forget(NameOf(leaving)).has_value());
    REQUIRE(world.RunUntil(
        [&] {
          const RegistryNode* node = world.Newest().Find(world.IdOf(leaving));
          return node->state == RegistryNode::State::kRemoved && world.Quiet();
        },
        200'000));
    world.Stop(leaving);
  }
  CHECK(world.Newest().placements[0].replicas.size() == 1);
  CHECK(world.at(3).cluster->Forget(NameOf(3)) == "It is the last node");
  world.Start(world.Add());
  world.Start(world.Add());
  REQUIRE(world.RunUntil(
      [&] {
        const Registry& now = world.Newest();
        return now.control.replicas.size() == 3 && world.Quiet() &&
               std::all_of(now.placements.begin(), now.placements.end(),
                           [](const GroupPlacement& place) { return place.replicas.size() == 3; });
      },
      300'000));
}

TEST_CASE("membership: the control group does not shrink to an even number while one may come") {
  World world(4, 4);
  Form(world);
  const auto controls = [&](int i) {
    return world.Newest().control.ReplicaOn(world.IdOf(i)) != raft::kNobody;
  };
  int outside = 1;
  while (controls(outside)) ++outside;
  const int leaving = outside == 1 ? 2 : 1;
  const int stays = outside == 4 ? 3 : 4;
  world.at(outside).cut = true;
  world.Run(1000);
  REQUIRE_FALSE(world.at(stays).cluster->Forget(NameOf(leaving)).has_value());
  world.Run(20'000);
  CHECK(world.Newest().control.replicas.size() == 3);
  CHECK(controls(leaving));
  world.at(outside).cut = false;
  RunUntilQuiet(world, [&] {
    return world.Newest().Find(world.IdOf(leaving))->state == RegistryNode::State::kRemoved;
  });
  CHECK(world.Newest().control.replicas.size() == 3);
  CHECK(controls(outside));
}

TEST_CASE("membership: nobody is forgotten when those who stay are not there") {
  World world(3, 3);
  Form(world);
  world.at(1).cut = true;
  world.Run(1000);
  CHECK(world.at(2).cluster->Forget(NameOf(3)).has_value());
  CHECK_FALSE(world.at(2).cluster->Forget(NameOf(1)).has_value());
}

TEST_CASE("membership: two clusters that meet stay apart") {
  World world(6, 3);
  for (int i = 4; i <= 6; ++i) world.at(i).cut = true;
  world.Run(5000);
  REQUIRE(world.at(1).cluster->formed());
  // The others form theirs while the first three are not there.
  for (int i = 1; i <= 3; ++i) world.at(i).cut = true;
  for (int i = 4; i <= 6; ++i) world.at(i).cut = false;
  world.Run(10'000);
  REQUIRE(world.at(4).cluster->formed());
  const Registry one = *world.at(1).cluster->registry();
  const Registry other = *world.at(4).cluster->registry();
  REQUIRE(one.cluster_id != other.cluster_id);
  for (int i = 1; i <= 3; ++i) world.at(i).cut = false;
  world.Run(10'000);
  for (int i = 1; i <= 3; ++i) CHECK(*world.at(i).cluster->registry() == one);
  for (int i = 4; i <= 6; ++i) CHECK(*world.at(i).cluster->registry() == other);
  for (const ClusterNode& node : world.at(1).topology->nodes) CHECK(one.IsMember(node.name));
}

TEST_CASE("membership: an edit whose outcome nobody learns is made once") {
  for (const uint64_t seed : sim::Seeds(10)) {
    CAPTURE(seed);
    World world(3, 3, seed);
    Form(world);
    world.lose_edit_outcomes = true;
    world.Start(world.Add());
    for (int i = 0; i < 5; ++i) {  // And the control group's leader goes in the middle of it.
      world.Run(world.random.Below(1500));
      const int leader = world.LeaderOf(kControlGroup);
      if (leader == 0) continue;
      world.at(leader).cut = true;
      world.Run(world.random.Below(800));
      world.at(leader).cut = false;
    }
    REQUIRE(world.RunUntil([&] { return world.Newest().IsMember(NameOf(4)) && world.Quiet(); },
                           200'000));
    const Registry registry = world.Newest();
    CHECK(std::count_if(registry.nodes.begin(), registry.nodes.end(),
                        [](const RegistryNode& node) { return node.name == NameOf(4); }) == 1);
  }
}

TEST_CASE("membership: when all replicas are lost the one that reaches furthest goes on") {
  for (const bool empty : {false, true}) {
    for (int step = 0; step < 24; step += 3) {
      CAPTURE(empty);
      CAPTURE(step);
      World world(3, 3);
      Form(world);
      for (int i = 1; i <= 3; ++i) {
        world.Stop(i);
        world.LoseAll(i);
      }
      if (!empty) {
        world.at(1).reach = {.term = 3, .index = 90};
        world.at(2).reach = {.term = 4, .index = 50};
        world.at(3).reach = {.term = 4, .index = 49};
      }
      world.Start(1);
      world.Start(3);
      world.Run(5000);
      CHECK(world.Newest().revision == 1);  // Recovery waits for every node's report.
      for (int i = 1; i <= 3; i += 2) CHECK(world.at(i).data.size() == 17);
      world.Start(2);
      world.DieIn(2, step);
      const auto whole = [&] {
        if (world.at(2).cluster == nullptr) world.Start(2);
        const Registry& now = world.Newest();
        return std::all_of(now.placements.begin(), now.placements.end(),
                           [](const GroupPlacement& place) {
                             return place.replicas.size() == 3 && place.recreated != raft::kNobody;
                           });
      };
      RunUntilQuiet(world, whole, 300'000);
      if (empty) continue;
      for (const GroupPlacement& place : world.Newest().placements) {
        CHECK(place.recreated == ReplicaIdOf(world.IdOf(2), 1));
      }
    }
  }
}

TEST_CASE("membership: when a majority is lost the one that reaches furthest goes on") {
  for (const int furthest : {1, 3}) {  // The sound one; a lost one.
    for (int step = 0; step < 24; step += 3) {
      CAPTURE(furthest);
      CAPTURE(step);
      World world(3, 3);
      Form(world);
      for (int i = 2; i <= 3; ++i) {
        world.Stop(i);
        world.LoseAll(i);
      }
      for (int i = 1; i <= 3; ++i) world.at(i).reach = {.term = 2, .index = 40};
      ++world.at(furthest).reach.index;
      world.Start(2);
      world.Run(20'000);
      CHECK(world.Newest().revision == 1);  // Recovery waits for every node's report.
      for (int i = 1; i <= 2; ++i) CHECK(world.at(i).data.size() == 17);
      world.DieIn(furthest, furthest == 1 ? step : -1);
      world.Start(3);
      if (furthest == 3) world.DieIn(3, step);
      const auto whole = [&] {
        if (world.at(furthest).cluster == nullptr) world.Start(furthest);
        const Registry& now = world.Newest();
        return std::all_of(now.placements.begin(), now.placements.end(),
                           [](const GroupPlacement& place) {
                             return place.replicas.size() == 3 && place.recreated != raft::kNobody;
                           });
      };
      RunUntilQuiet(world, whole, 300'000);
      for (const GroupPlacement& place : world.Newest().placements) {
        CHECK(place.recreated == ReplicaIdOf(world.IdOf(furthest), 1));
      }
    }
  }
}

TEST_CASE("membership: while a majority may come back a lost replica waits for it") {
  World world(3, 3);
  Form(world);
  for (int i = 2; i <= 3; ++i) world.Stop(i);
  world.LoseAll(2);
  world.Start(2);
  world.Run(60'000);
  CHECK(world.Newest().revision == 1);
  world.Start(3);
  RunUntilQuiet(world, [&] { return world.Newest().revision > 1; });
  for (const GroupPlacement& place : world.Newest().placements)
    CHECK(place.recreated == raft::kNobody);
}

TEST_CASE("membership: a node that is slower to start than others is not taken for gone") {
  World world(3, 3);
  Form(world);
  for (int i = 1; i <= 3; ++i) world.Stop(i);
  world.Run(20'000);
  world.Start(1);
  world.Start(2);
  const int fresh = world.Add(world.at(3).address);
  world.Start(fresh);
  world.Run(3000);
  CHECK_FALSE(world.Newest().IsMember(NameOf(fresh)));
  world.Stop(fresh);
  world.Start(3);
  RunUntilQuiet(world, [&] { return world.Newest().IsMember(NameOf(3)); });
}

TEST_CASE("membership: a founder that learns late is one still where nobody came or went") {
  World world(3, 3);
  Form(world);
  Registry registry = world.Newest();
  registry.revision = 7;
  registry.placements[1].since = 5;
  std::map<uint32_t, std::vector<raft::NodeId>> opened;
  ReplicaKeeper::Events events;
  events.save = [](const std::vector<ReplicaKeeper::Record>&) { return true; };
  events.open = [&](uint32_t partition, raft::NodeId, const std::vector<raft::NodeId>& founders) {
    opened[partition] = founders;
  };
  events.want = [](uint32_t, const std::vector<raft::NodeId>&, uint64_t) {};
  ReplicaKeeper keeper(world.IdOf(1), {}, events);
  keeper.SetRegistry(registry);
  keeper.Start();
  CHECK(opened[0] == registry.placements[0].replicas);
  CHECK_FALSE(opened.contains(1));  // The initial members are no longer known.
  REQUIRE(keeper.lost().size() == 1);
  CHECK(keeper.lost()[0].partition == 1);
}

TEST_CASE("membership: a replica that was re-created on a full disk is recorded later") {
  World world(3, 3);
  Form(world);
  Registry registry = world.Newest();
  registry.placements[0].recreated = ReplicaIdOf(world.IdOf(1), 1);
  registry.placements[0].replicas = {registry.placements[0].recreated};
  bool has_space = true;
  ReplicaKeeper::Events events;
  events.save = [&](const auto&) { return has_space; };
  events.open = [](auto&&...) {};
  events.want = [](auto&&...) {};
  events.recreate = [](auto&&...) {};
  ReplicaKeeper keeper(world.IdOf(1), {{.partition = 0}}, events);
  keeper.LoseAtStart({{0, ""}}, [](uint32_t) { return raft::Position{1, 5}; });
  keeper.SetRegistry(registry);
  keeper.Start();
  has_space = false;
  keeper.OnRecreated(0);
  CHECK(keeper.lost().size() == 1);
  has_space = true;
  keeper.Tick(10'000);
  CHECK(keeper.lost().empty());
}

TEST_CASE("membership: a late report of its host does not end the wipe of a replica") {
  World world(3, 3);
  Form(world);
  for (const bool is_lost : {false, true}) {
    Registry registry = world.Newest();
    registry.placements[0].recreated = ReplicaIdOf(world.IdOf(1), 1);
    registry.placements[0].replicas = {registry.placements[0].recreated};
    ReplicaKeeper::Events events;
    events.save = [&](const auto& records) {
      if (registry.placements[0].recreated == raft::kNobody)
        CHECK(records[0].state == ReplicaKeeper::State::kWiping);
      return true;
    };
    events.open = [](auto&&...) {};
    events.want = [](auto&&...) {};
    events.wipe = [](auto&&...) {};
    events.recreate = [](auto&&...) {};
    events.conclude = [](auto&&...) {};
    ReplicaKeeper keeper(world.IdOf(1), {{.partition = 0}}, events);
    if (is_lost) keeper.LoseAtStart({{0, ""}}, [](uint32_t) { return raft::Position{1, 5}; });
    keeper.SetRegistry(registry);
    keeper.Start();
    ++registry.revision;
    registry.placements[0].recreated = raft::kNobody;
    registry.placements[0].replicas = {ReplicaIdOf(world.IdOf(1), 2)};
    keeper.SetRegistry(registry);
    is_lost ? keeper.OnRecreated(0) : keeper.OnConcluded(0, {1, 5});
    CHECK(keeper.records()[0].state == ReplicaKeeper::State::kWiping);
  }
}

TEST_CASE("membership: what keeps a cluster from serving is said by name") {
  World world(3, 3);
  world.Stop(3);
  world.Run(2000);
  CHECK(world.at(1).cluster->Trouble().starts_with(
      "the cluster is not formed: 2 of the 3 nodes of bootstrap-expect are here"));
  world.Start(3);
  Form(world);
  REQUIRE(world.RunUntil([&] { return world.at(1).cluster->Trouble().empty(); }));
  world.Stop(2);
  world.Stop(3);
  world.Run(2000);
  const std::string trouble = world.at(1).cluster->Trouble();
  CAPTURE(trouble);
  CHECK(trouble.starts_with("16 of 16 partitions have no leader: 0 1 2 3 4 5 6 7 ...; "));
  CHECK(trouble.find(NameOf(2)) != std::string::npos);
  CHECK(trouble.find(NameOf(3)) != std::string::npos);
}

TEST_CASE("membership: all replicas are lost, and one of them with its disk") {
  World world(3, 3);
  Form(world);
  for (int i = 1; i <= 3; ++i) world.Stop(i);
  for (int i = 1; i <= 2; ++i) world.LoseAll(i);
  world.at(1).reach = {.term = 3, .index = 90};
  world.at(2).reach = {.term = 4, .index = 50};
  for (int i = 1; i <= 2; ++i) world.Start(i);
  world.Start(world.Add(world.at(3).address));
  RunUntilQuiet(world, [&] {
    const Registry& now = world.Newest();
    return std::all_of(now.placements.begin(), now.placements.end(),
                       [](const GroupPlacement& place) {
                         return place.replicas.size() == 3 && place.recreated != raft::kNobody;
                       });
  });
  for (const GroupPlacement& place : world.Newest().placements) {
    CHECK(place.recreated == ReplicaIdOf(world.IdOf(2), 1));
  }
}

TEST_CASE("membership: a partition all of whose disks are gone begins empty") {
  World world(7, 7);
  Form(world);
  // One whose nodes are no majority of the control group.
  const Registry formed = world.Newest();
  const auto lost =
      std::find_if(formed.placements.begin(), formed.placements.end(), [&](const auto& place) {
        return std::count_if(place.replicas.begin(), place.replicas.end(),
                             [&](raft::NodeId replica) {
                               return formed.control.ReplicaOn(NodeOf(replica)) != raft::kNobody;
                             }) <= 2;
      });
  REQUIRE(lost != formed.placements.end());
  const auto partition = static_cast<uint32_t>(lost - formed.placements.begin());
  std::vector<int> homes;
  for (int i = 1; i <= 7; ++i) {
    if (lost->ReplicaOn(world.IdOf(i)) != raft::kNobody) homes.push_back(i);
  }
  for (int i = 1; i <= 7; ++i) world.at(i).reach = {.term = 1, .index = 1};
  for (const int i : homes) world.Stop(i);
  for (const int i : homes) world.Start(world.Add(world.at(i).address));
  CHECK(world.RunUntil(
      [&] {
        const GroupPlacement& place = world.Newest().placements[partition];
        return place.recreated != raft::kNobody && world.LeaderOf(partition) != 0;
      },
      100'000));
}

TEST_CASE("membership: what was lost while the node ran is not gone on from before a restart") {
  World world(3, 3);
  Form(world);
  for (int i = 1; i <= 3; ++i) world.Damage(i, 5);
  for (int i = 1; i <= 3; ++i) world.at(i).reach = {.term = 1, .index = static_cast<uint64_t>(i)};
  world.Run(5000);
  CHECK(world.Newest().revision == 1);
  for (int i = 1; i <= 3; ++i) {
    world.Stop(i);
    world.Start(i);
  }
  RunUntilQuiet(world, [&] {
    return world.Newest().placements[5].replicas.size() == 3 && world.Newest().revision > 1;
  });
  CHECK(world.Newest().placements[5].recreated == ReplicaIdOf(world.IdOf(3), 1));
}

// At every open and wipe, the fake hosts check that a replica has its own data, and that no group
// still needs a wiped replica.
TEST_CASE("membership: a crash at any save or wipe finds its way back") {
  for (int step = 0; step < 44; step += 2) {
    CAPTURE(step);
    World world(3, 3);
    world.DieIn(2, step);
    world.Run(4000);
    if (world.at(2).cluster == nullptr) world.Start(2);
    Form(world);
    world.at(2).dies_in = -1;
  }
  for (int step = 0; step < 16; ++step) {
    CAPTURE(step);
    World world(3, 3);
    Form(world);
    world.DieIn(2, step);
    world.Damage(2, 5);
    world.Damage(2, 6);
    world.Run(4000);
    if (world.at(2).cluster == nullptr) world.Start(2);
    world.at(2).dies_in = -1;
    RunUntilQuiet(world, [&] { return world.Newest().revision > 1; });
    CHECK(GenerationOf(ReplicaOf(world, 2, 5)) == 1);
    CHECK(GenerationOf(ReplicaOf(world, 2, 6)) == 1);
  }
  for (int step = 0; step < 60; step += 5) {
    CAPTURE(step);
    World world(4, 4);
    Form(world);
    world.DieIn(2, step);
    REQUIRE_FALSE(world.at(1).cluster->Forget(NameOf(2)).has_value());
    const auto left = [&] {
      if (world.at(2).cluster == nullptr) world.Start(2);
      return world.Newest().Find(world.IdOf(2))->state == RegistryNode::State::kRemoved &&
             world.Quiet();
    };
    REQUIRE(world.RunUntil(left, 300'000));
    CHECK(world.at(2).data.empty());
  }
}

TEST_CASE("membership: whatever is lost, late, repeated, cut off or killed, all ends well") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    World world(4, 3, seed);
    world.drop_percent = 20;
    world.delay_percent = 30;
    world.duplicate_percent = 30;
    world.lose_edit_outcomes = true;
    REQUIRE(world.RunUntil([&] { return world.at(2).cluster->formed(); }));
    for (int i = 0; i < 15; ++i) {
      const int victim = static_cast<int>(world.random.Between(1, 4));
      World::Node& node = world.at(victim);
      switch (world.random.Below(5)) {
        case 0:
          node.cut = !node.cut;
          break;
        case 1:
          if (node.cluster) world.Stop(victim);
          break;
        case 2:
          world.DieIn(victim, static_cast<int>(world.random.Below(10)));
          break;
        case 3: {
          const auto partition = static_cast<uint32_t>(world.random.Below(16));
          // One of a group: with more there may be no majority left.
          bool whole = world.LeaderOf(partition) != 0 && node.hosts.contains(partition);
          const Registry newest = world.Newest();
          for (const raft::NodeId id : newest.placements[partition].replicas) {
            whole = whole && std::count(world.voters[partition].begin(),
                                        world.voters[partition].end(), id) == 1;
          }
          if (whole && newest.placements[partition].replicas.size() == 3) {
            world.Damage(victim, partition);
          }
          break;
        }
        default:
          break;
      }
      world.Run(10 + world.random.Below(4000));
      for (int n = 1; n <= 4; ++n) {
        if (world.at(n).cluster == nullptr && world.random.Percent(70)) {
          world.at(n).dies_in = -1;
          world.Start(n);
        }
      }
    }
    for (int n = 1; n <= 4; ++n) {
      world.at(n).cut = false;
      world.at(n).dies_in = -1;
      if (world.at(n).cluster == nullptr) world.Start(n);
    }
    world.drop_percent = 0;
    RunUntilQuiet(world, [&] { return world.AllFormed(); });
  }
}

}  // namespace server
