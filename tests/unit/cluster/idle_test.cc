// An idle node caches its results and is ticked rarely. Neither may hide a change.
#include <doctest/doctest.h>

#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

TEST_CASE("idle: a settled node keeps announcing, and repeats no work for its partitions") {
  constexpr uint32_t kPartitions = 1024;
  const Registry registry = FirstRegistry(
      NameOf(9), {{.name = NameOf(1), .stable_name = "", .zone = ""}}, kPartitions, 1);
  std::optional<std::string> committed = "";
  raft::Index control_index = 1;
  bool disk_works = true;
  int announcements = 0;
  int work = 0;
  Cluster::Events events;
  events.save = [&](const Registry&) { return disk_works; };
  events.adopted = [](const Registry&) {};
  events.lost = [] { return std::vector<LostReplica>(); };
  events.announce = [&](const Announcement&) { ++announcements; };
  events.publish = [&](const TopologyPtr&) { ++work; };
  events.settled = [&](uint32_t, uint64_t) { ++work; };
  events.control_leader = [] { return true; };
  events.control_index = [&] { return control_index; };
  events.read_registry = [&](const auto& done) {
    ++work;
    done(committed);
  };
  const Settings settings;
  Cluster cluster(settings, NameOf(1), "", registry, events);
  uint64_t now_ms = 1000;
  const auto run_second = [&] {
    for (int i = 0; i < 20; ++i) cluster.Tick(now_ms += 50, 0);
  };
  CHECK(cluster.UnsettledPartitions() == kPartitions);
  for (uint32_t id = 0; id < kPartitions; ++id) {
    cluster.OnLeader(id, cluster.nodes().self().id, 1);
    cluster.OnOwnSettled(id, 1, 1);
  }
  CHECK(cluster.UnsettledPartitions() == 0);
  run_second();

  announcements = work = 0;
  run_second();
  CHECK(announcements == 4);
  CHECK(work == 0);

  // A new control entry is read until both the read and the save succeed.
  ++control_index;
  committed.reset();
  run_second();
  Registry next = registry;
  ++next.revision;
  committed = Encode(next);
  disk_works = false;
  run_second();
  CHECK(cluster.registry()->revision == 1);
  disk_works = true;
  run_second();
  CHECK(cluster.registry()->revision == 2);
}

}  // namespace
}  // namespace server
