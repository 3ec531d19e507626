// Measures large clusters in virtual time, with the real controller, registry and replica keepers.
// Raft groups and copies are modelled: see large_world.h.
//
// LOOM_NODES, LOOM_PARTITIONS, LOOM_ZONES, LOOM_ADDED, LOOM_PARTITION_MB and LOOM_MOVES set the
// size.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <map>
#include <string>

#include "server/platform/logging/logging.h"
#include "tests/simulation/scale/large_world.h"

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
  settings.rebalance_max_moves = FromEnvironment("LOOM_MOVES", 2);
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

// Waits until `nodes` nodes share all replicas evenly, which takes at least `least` copies.
void MeasureRebalancing(LargeWorld& world, size_t nodes, size_t least, size_t slack) {
  const size_t copies_before = world.groups().copies();
  const uint64_t began_ms = world.now_ms();
  const std::optional<Registry>& registry = world.any_node().registry();
  REQUIRE(world.RunUntil([&] { return StayingNodes(*registry) == nodes && world.IsAtRest(); },
                         3'600'000));
  const size_t most = (registry->placements.size() * 3 + nodes - 1) / nodes;
  for (const auto& each : LoadsOf(*registry)) CHECK(each.second <= most);
  CHECK(ShortGroups(world) == 0);
  const size_t copies = world.groups().copies() - copies_before;
  CHECK(copies >= least);
  CHECK(copies <= least + least / 10 + slack);
  fmt::print("{} nodes are at rest after {:.1f} s and {} copies, of which {} are necessary\n",
             nodes, static_cast<double>(world.now_ms() - began_ms) / 1000, copies, least);
}

}  // namespace

TEST_CASE("large cluster: a node is lost, and many are added") {
  logging::SetLevel(logging::Level::kError);
  LargeWorld::Options options = ZonedCluster();
  options.zones = 0;
  LargeWorld world(options);
  REQUIRE(world.RunUntil([&] { return world.IsAtRest(); }, 60'000));

  const Registry formed = *world.any_node().registry();
  const RegistryNode& lost = formed.nodes.back();
  world.Lose(lost.id());
  world.Run(6000);
  REQUIRE_FALSE(world.any_node().Forget(lost.name).has_value());
  MeasureRebalancing(world, options.nodes - 1, LoadsOf(formed)[lost.id()], /*slack=*/2);

  const auto added = static_cast<size_t>(FromEnvironment("LOOM_ADDED", 2));
  for (size_t i = 0; i < added; ++i) world.Add();
  const size_t nodes = options.nodes - 1 + added;
  MeasureRebalancing(world, nodes, formed.placements.size() * 3 / nodes * added, /*slack=*/added);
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
