// What ReplicaKeeper opens and records.
#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

TEST_CASE("membership: a founder that learns late is one still where nobody came or went") {
  Registry registry = RegistryOf(3);
  registry.revision = 7;
  registry.placements[1].since = 5;
  std::map<uint32_t, std::vector<raft::NodeId>> opened;
  ReplicaKeeper::Events events;
  events.save = [](const std::vector<ReplicaKeeper::Record>&) { return true; };
  events.open = [&](uint32_t partition, raft::NodeId, const std::vector<raft::NodeId>& founders) {
    opened[partition] = founders;
  };
  events.want = [](uint32_t, const std::vector<raft::NodeId>&, uint64_t) {};
  ReplicaKeeper keeper(IdOf(1), {}, events);
  keeper.SetRegistry(registry);
  keeper.Start();
  CHECK(opened[0] == registry.placements[0].replicas);
  CHECK_FALSE(opened.contains(1));  // The initial members are no longer known.
  REQUIRE(keeper.lost().size() == 1);
  CHECK(keeper.lost()[0].partition == 1);
}

TEST_CASE("membership: a replica that is called back after its wipe is lost") {
  Registry registry = RegistryOf(3, 1);
  const raft::NodeId former = ReplicaIdOf(IdOf(1), 2);
  registry.placements[0].replicas = {IdOf(2)};
  registry.placements[0].past = {former};
  registry.placements[0].since = registry.revision = 5;
  ReplicaKeeper::Events events;
  events.save = [](const auto&) { return true; };
  events.open = [](auto&&...) {};
  events.want = [](auto&&...) {};
  events.wipe = [](auto&&...) {};
  ReplicaKeeper keeper(IdOf(1), {}, events);
  keeper.Start();
  keeper.SetRegistry(registry);
  CHECK(keeper.lost().empty());
  std::swap(registry.placements[0].replicas, registry.placements[0].past);
  registry.placements[0].since = ++registry.revision;
  REQUIRE(keeper.LoseRecalled(registry));
  keeper.SetRegistry(registry);
  CHECK(keeper.lost() == std::vector<LostReplica>{{0, 2, {}}});
}

TEST_CASE("membership: a replica that was re-created on a full disk is recorded later") {
  Registry registry = RegistryOf(3);
  registry.placements[0].recreated = ReplicaIdOf(IdOf(1), 1);
  registry.placements[0].replicas = {registry.placements[0].recreated};
  bool has_space = true;
  ReplicaKeeper::Events events;
  events.save = [&](const auto&) { return has_space; };
  events.open = [](auto&&...) {};
  events.want = [](auto&&...) {};
  events.recreate = [](auto&&...) {};
  ReplicaKeeper keeper(IdOf(1), {{.partition = 0}}, events);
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
  for (const bool is_lost : {false, true}) {
    Registry registry = RegistryOf(3);
    registry.placements[0].recreated = ReplicaIdOf(IdOf(1), 1);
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
    ReplicaKeeper keeper(IdOf(1), {{.partition = 0}}, events);
    if (is_lost) keeper.LoseAtStart({{0, ""}}, [](uint32_t) { return raft::Position{1, 5}; });
    keeper.SetRegistry(registry);
    keeper.Start();
    ++registry.revision;
    registry.placements[0].recreated = raft::kNobody;
    registry.placements[0].replicas = {ReplicaIdOf(IdOf(1), 2)};
    keeper.SetRegistry(registry);
    is_lost ? keeper.OnRecreated(0) : keeper.OnConcluded(0, {1, 5});
    CHECK(keeper.records()[0].state == ReplicaKeeper::State::kWiping);
  }
}

TEST_CASE("membership: what was lost while the node ran is not gone on from before a restart") {
  ReplicaKeeper::Events events;
  events.save = [](const auto&) { return true; };
  ReplicaKeeper keeper(IdOf(1), {{.partition = 0}}, events);
  keeper.OnLost(0, "its log is damaged");
  CHECK(keeper.lost().at(0).last == kUnknownPosition);
  ReplicaKeeper restarted(IdOf(1), keeper.records(), events);
  restarted.LoseAtStart({}, [](uint32_t) { return raft::Position{1, 5}; });
  CHECK(restarted.lost().at(0).last == raft::Position{1, 5});
}

}  // namespace
}  // namespace server
