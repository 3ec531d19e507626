// Measures large clusters in virtual time, with the real controller, registry and replica keepers.
// Raft groups and copies are modelled: see tests/unit/cluster/world.h and tests/simulation/scale.
//
// LOOM_NODES, LOOM_PARTITIONS, LOOM_ZONES, LOOM_ADDED, LOOM_PARTITION_MB and LOOM_MOVES set the
// size.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <set>
#include <string>

#include "server/platform/logging/logging.h"
#include "tests/simulation/scale/large_world.h"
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

using scale::Costs;
using scale::LargeWorld;

constexpr uint64_t kHeartbeatsPerSecond = 20;
constexpr int64_t kHealAfterSeconds = 10;  // A longer wait would only add idle time.

LargeWorld::Options ZonedCluster() {
  LargeWorld::Options options;
  options.nodes = static_cast<size_t>(FromEnvironment("LOOM_NODES", 12));
  options.zones = static_cast<size_t>(FromEnvironment("LOOM_ZONES", 3));
  options.partition_bytes = static_cast<uint64_t>(FromEnvironment("LOOM_PARTITION_MB", 100)) << 20;
  Settings& settings = options.settings;
  settings.bootstrap_expect = static_cast<int64_t>(options.nodes);
  settings.partitions = FromEnvironment("LOOM_PARTITIONS", 64);
  settings.replication_factor = 3;
  settings.port = 6379;
  settings.cluster_port = 16379;
  settings.election_timeout_ms = 500;
  settings.heal_after = kHealAfterSeconds;
  settings.rebalance_max_moves = FromEnvironment("LOOM_MOVES", World::kMovesAtOnce);
  settings.rebalance_bandwidth = kBandwidth;
  return options;
}

// Prints the mean and the maximum over all nodes, each divided by `unit`.
template <typename Node, typename Figure>
void PrintSpread(std::string_view what, const std::vector<Node>& nodes, Figure figure,
                 double unit) {
  double sum = 0;
  double most = 0;
  for (const Node& node : nodes) {
    const double value = static_cast<double>(std::invoke(figure, node)) / unit;
    sum += value;
    most = std::max(most, value);
  }
  fmt::print("  {}: mean {:.1f}, most {:.1f}\n", what, sum / static_cast<double>(nodes.size()),
             most);
}

void PrintCosts(const std::vector<Costs>& costs, uint64_t duration_ms) {
  const auto ms = static_cast<double>(duration_ms);
  PrintSpread("announcements, kB/s", costs, &Costs::announcement_bytes, ms);
  PrintSpread("announcements, frames/s", costs, &Costs::announcement_frames, ms / 1000);
  PrintSpread("registry, kB/s", costs, &Costs::registry_bytes, ms);
  PrintSpread("writes of node.meta", costs, &Costs::saves, 1);
  PrintSpread("control code, % of a core", costs, &Costs::cpu_us, ms * 10);
  PrintSpread("its longest step, ms", costs, &Costs::step_us_max, 1000);
}

void MeasureIdle(LargeWorld& world) {
  constexpr uint64_t kIdleMs = 5000;
  world.Run(1000);
  world.TakeCosts();
  world.Run(kIdleMs);
  const std::vector<Costs> costs = world.TakeCosts();
  CHECK(std::ranges::max(costs, {}, &Costs::registry_bytes).registry_bytes == 0);
  CHECK(std::ranges::max(costs, {}, &Costs::saves).saves == 0);
  CHECK(std::ranges::max(costs, {}, &Costs::announcement_changes).announcement_changes == 0);
  fmt::print("an idle node, with a registry of {} bytes:\n", world.registry_bytes());
  const size_t frame_bytes = scale::IdleHeartbeatBytes(1);
  const std::vector<size_t> frames = world.HeartbeatFrames();
  const double interval = 1.0 / kHeartbeatsPerSecond;
  PrintSpread(
      "heartbeats and replies, kB/s", frames, [=](size_t count) { return count * frame_bytes; },
      interval * 1000);
  PrintSpread("heartbeats and replies, frames/s", frames, std::identity(), interval);
  PrintCosts(costs, kIdleMs);
}

void MeasureMemoryReports(LargeWorld& world) {
  constexpr uint64_t kReportingMs = 1000;
  for (uint64_t ms = 0; ms < kReportingMs; ms += LargeWorld::kStepMs) {
    world.ReportMemory();
    world.Run(LargeWorld::kStepMs);
  }
  fmt::print("a node with maxmemory under writes:\n");
  PrintCosts(world.TakeCosts(), kReportingMs);
  world.ForgetMemory();
  world.Run(1000);
  world.TakeCosts();
}

// Counts the groups with fewer than three running voters.
size_t ShortGroups(const LargeWorld& world) {
  return static_cast<size_t>(std::ranges::count_if(world.groups().all(), [](const auto& group) {
    return group.first != kControlGroup && group.second.running_voters() < 3;
  }));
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
}

TEST_CASE("large cluster: it idles, loses the zone of its controller, and heals") {
  logging::SetLevel(logging::Level::kError);
  const LargeWorld::Options options = ZonedCluster();
  LargeWorld world(options);
  REQUIRE(world.RunUntil([&] { return world.IsAtRest(); }, 60'000));
  MeasureIdle(world);
  MeasureMemoryReports(world);

  const uint64_t lost_ms = world.now_ms();
  const size_t edits = world.edits();
  const size_t dead = world.LoseZoneOf(world.groups().LeaderOf(kControlGroup));
  const size_t lacking = ShortGroups(world);
  REQUIRE(lacking > 0);
  REQUIRE(std::ranges::count_if(world.groups().all(), [](const auto& group) {
            return !group.second.has_majority();
          }) == 0);
  world.Run(kHealAfterSeconds * 1000 - 500);
  CHECK(world.edits() == edits);
  fmt::print("{} nodes are lost, and {} partitions lack a replica; a node until heal-after:\n",
             dead, lacking);
  PrintCosts(world.TakeCosts(), world.now_ms() - lost_ms);

  world.Run(500);
  const uint64_t due_ms = world.now_ms();
  CHECK(world.RunUntil([&] { return ShortGroups(world) == 0; }, 3'600'000));
  const uint64_t healing_ms = world.now_ms() - due_ms;
  const size_t copies = world.groups().copies();
  CHECK(copies >= lacking);
  CHECK(copies <= lacking + lacking / 10 + 2);
  const double least_s = static_cast<double>(lacking * options.partition_bytes) /
                         static_cast<double>((options.nodes - dead) * kBandwidth);
  fmt::print(
      "healed {:.1f} s after heal-after (bandwidth allows {:.1f}), with {} copies and {} edits; a "
      "node meanwhile:\n",
      static_cast<double>(healing_ms) / 1000, least_s, copies, world.edits() - edits);
  PrintCosts(world.TakeCosts(), healing_ms);
  REQUIRE(world.RunUntil([&] { return world.IsAtRest(); }, 3'600'000));
  fmt::print("at rest after {:.1f} s, with a registry of {} bytes\n",
             static_cast<double>(world.now_ms() - due_ms) / 1000, world.registry_bytes());
}

TEST_CASE("large cluster: idle traffic does not hang on the number of partitions") {
  CHECK(scale::IdleHeartbeatBytes(1) == scale::IdleHeartbeatBytes(1000));
}

}  // namespace server
