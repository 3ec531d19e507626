// What becomes of a large cluster when a node is lost and when many are added, in virtual time: how
// much is copied, against the least that must be, and how long it takes. Production's controller,
// registry and replica keepers of every node; groups are no more than their members, and a copy
// takes a fixed time.
//
// LOOM_NODES, LOOM_PARTITIONS, LOOM_ADDED, LOOM_PARTITION_MB and LOOM_MOVES say how large.
#include <doctest/doctest.h>

#include <cstdlib>
#include <set>
#include <string>

#include "raft/frame.h"
#include "server/peer/heartbeat_rows.h"
#include "tests/unit/cluster/world.h"

namespace server {
namespace {

constexpr uint64_t kBandwidth = 100 << 20;  // rebalance-bandwidth

int FromEnvironment(const char* name, int unless_set) {
  const char* value = std::getenv(name);
  return value == nullptr ? unless_set : std::atoi(value);
}

std::map<raft::NodeId, size_t> LoadsOf(const Registry& registry) {
  std::map<raft::NodeId, size_t> loads;
  for (const GroupPlacement& place : registry.placements) {
    for (const raft::NodeId replica : place.replicas) ++loads[NodeOf(replica)];
  }
  return loads;
}

struct Outcome {
  size_t copies = 0;
  uint64_t virtual_ms = 0;
};

Outcome UntilBalanced(World& world, const std::function<bool()>& begun) {
  const size_t copies = world.copies;
  const uint64_t began_ms = world.now();
  REQUIRE(world.RunUntil(begun, 60'000));
  REQUIRE(world.RunUntil(
      [&] {
        const RebalanceProgress progress =
            world.at(world.LeaderOf(kControlGroup)).cluster->Progress();
        return progress.to_move == 0 && progress.to_drop == 0 && progress.moving.empty();
      },
      3'600'000));
  const Outcome outcome{world.copies - copies, world.now() - began_ms};
  REQUIRE(world.RunUntil([&] { return world.Quiet(); }, 60'000));
  return outcome;
}

void CheckBalance(const World& world, size_t nodes, size_t partitions) {
  const size_t most = (partitions * 3 + nodes - 1) / nodes;
  for (const auto& [id, load] : LoadsOf(world.Newest())) CHECK(load <= most);
  for (const GroupPlacement& place : world.Newest().placements) {
    CHECK(std::set(place.replicas.begin(), place.replicas.end()).size() == 3);
  }
}

// Bytes a second that the heartbeats and announcements of one node take to one other, when nothing
// happens: of each kind one frame, whatever there is to say (heartbeat_rows.h).
size_t IdleBytesPerPeer(size_t groups_led, size_t groups_followed) {
  constexpr size_t kHeartbeatsPerSecond = 20;
  constexpr size_t kAnnouncementsPerSecond = 4;
  size_t bytes = 0;
  for (const size_t groups : {groups_led, groups_followed}) {
    HeartbeatWriter writer;
    std::string frame;
    for (uint64_t round = 1; round <= 3; ++round) {  // The first ones say it all.
      std::vector<HeartbeatRow> rows;
      for (uint32_t id = 0; id < groups; ++id) rows.push_back({.partition = id, .round = round});
      frame.clear();
      const size_t begin = raft::BeginFrame({.kind = 3}, frame);
      writer.Write(rows, frame);
      raft::EndFrame(begin, frame);
    }
    if (groups > 0) bytes += kHeartbeatsPerSecond * frame.size();
  }
  std::string again;
  raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kAnnouncementAgain)}, "", again);
  return bytes + kAnnouncementsPerSecond * again.size();
}

}  // namespace

TEST_CASE("large cluster: a node is lost, and many are added") {
  const int nodes = FromEnvironment("LOOM_NODES", 10);
  const int partitions = FromEnvironment("LOOM_PARTITIONS", 64);
  const int added = FromEnvironment("LOOM_ADDED", 2);
  const int megabytes = FromEnvironment("LOOM_PARTITION_MB", 100);
  const auto moves = static_cast<int64_t>(FromEnvironment("LOOM_MOVES", World::kMovesAtOnce));
  World world(nodes, nodes, 1, partitions);
  world.copy_ms = static_cast<uint64_t>(megabytes) * (1 << 20) * 1000 / kBandwidth;
  for (int i = 1; i <= nodes; ++i) world.SettingsOf(i).rebalance_max_moves = moves;
  REQUIRE(world.RunUntil([&] { return world.AllFormed() && world.Quiet(); }, 120'000));

  const int lost = 7;
  const size_t held = LoadsOf(world.Newest())[world.IdOf(lost)];
  world.Stop(lost);
  world.Run(6'000);
  REQUIRE_FALSE(world.at(1).cluster->Forget(NameOf(lost)).has_value());
  const Outcome without = UntilBalanced(world, [&] {
    return world.Newest().Find(world.IdOf(lost))->state != RegistryNode::State::kActive;
  });
  CheckBalance(world, static_cast<size_t>(nodes - 1), static_cast<size_t>(partitions));
  CHECK(without.copies >= held);
  CHECK(without.copies <= held + held / 10 + 2);
  MESSAGE(nodes << " nodes, " << partitions << " partitions, " << moves << " moves at once, "
                << megabytes << " MiB each: one node lost: " << without.copies
                << " replicas copied, at least " << held << "; "
                << static_cast<double>(without.virtual_ms) / 1000 << " s");

  for (int i = 0; i < added; ++i) {
    const int fresh = world.Add();
    world.SettingsOf(fresh).rebalance_max_moves = moves;
    world.Start(fresh);
  }
  const auto members = static_cast<size_t>(nodes) - 1 + static_cast<size_t>(added);
  const Outcome with = UntilBalanced(world, [&] {
    size_t active = 0;
    for (const RegistryNode& node : world.Newest().nodes) {
      active += node.state == RegistryNode::State::kActive;
    }
    return active == members;
  });
  CheckBalance(world, members, static_cast<size_t>(partitions));
  const size_t replicas = static_cast<size_t>(partitions) * 3;
  const size_t least = replicas / members * static_cast<size_t>(added);
  size_t taken = 0;
  std::map<raft::NodeId, size_t> loads = LoadsOf(world.Newest());
  for (int i = nodes + 1; i <= nodes + added; ++i) taken += loads[world.IdOf(i)];
  CHECK(with.copies >= least);
  CHECK(with.copies <= least + least / 10 + static_cast<size_t>(added));
  MESSAGE(added << " nodes added: " << with.copies << " replicas copied, at least " << least
                << " (the new ones hold " << taken << "); "
                << static_cast<double>(with.virtual_ms) / 1000 << " s");

  const size_t shared = (replicas * 2 + members * (members - 1) - 1) / (members * (members - 1));
  const size_t idle = IdleBytesPerPeer(shared, shared);
  MESSAGE("idle traffic that a node sends: " << idle << " bytes/s to each other node, "
                                             << idle * (members - 1) << " bytes/s in all");
}

TEST_CASE("large cluster: idle traffic does not hang on the number of partitions") {
  CHECK(IdleBytesPerPeer(1, 1) == IdleBytesPerPeer(1000, 1000));
}

}  // namespace server
