// The controller's decisions for versions and sizes that simulated nodes do not have.
#include <algorithm>

#include "server/cluster/healing/absent_members.h"
#include "server/cluster/placement/sizing.h"
#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

using Ask = ResizeRequest::Kind;

struct Controlled {
  explicit Controlled(int nodes, uint32_t partitions = 16)
      : registry(RegistryOf(nodes, partitions)) {
    for (int i = 0; i < nodes; ++i) Add();
    facts.calm = Calm::kSeconds;
    facts.map_is_known = true;
  }

  NodeFacts& at(int node) { return facts.nodes.at(static_cast<size_t>(node - 1)); }
  NodeFacts& Add() {
    NodeFacts& node = facts.nodes.emplace_back();
    node.name = NameOf(static_cast<int>(facts.nodes.size()));
    node.connected = true;
    return node;
  }
  int64_t PartitionsOn(int node) const {
    return std::ranges::count_if(registry.placements, [&](const GroupPlacement& group) {
      return group.ReplicaOn(IdOf(node)) != raft::kNobody;
    });
  }

  // Every group that has a leader reports that it has done what the registry says.
  void Report() {
    for (NodeFacts& node : facts.nodes) node.registry = registry.revision;
    for (const auto& move : registry.map.moves()) facts.decided_moves.insert(move.epoch);
    facts.settled = {{kControlGroup, registry.revision}};
    facts.measures.clear();
    for (uint32_t id = 0; id < registry.map.groups(); ++id) {
      if (facts.leaderless.contains(id)) continue;
      const discovery::SlotSet& slots = registry.map.SlotsOf(id);
      uint64_t bytes = bytes_per_slot * slots.size();
      for (const auto& [slot, more] : large_slots) bytes += slots.Contains(slot) ? more : 0;
      facts.settled[id] = registry.revision;
      facts.measures[id] = {.partition = id,
                            .epoch = registry.map.EpochOf(id),
                            .idle = true,
                            .vacant = slots.empty(),
                            .bytes = bytes};
    }
  }

  // Decides until nothing changes any more.
  const Registry& Settle() {
    for (int round = 0;; ++round) {
      REQUIRE(round < 500);
      Report();
      const Decision decision = Decide(registry, facts, target);
      if (!decision.next) return registry;
      registry = *decision.next;
      REQUIRE(DecodeRegistry(Encode(registry)) == registry);
    }
  }

  uint32_t Resize(Ask kind, uint32_t value = 0) {
    facts.resize = {{kind, value, registry.sizing.serial}};
    return Settle().map.groups();
  }

  Registry registry;
  ControlFacts facts;
  TargetCache target;
  uint64_t bytes_per_slot = 1000;
  std::map<uint16_t, uint64_t> large_slots;  // Their further bytes.
};

TEST_CASE("versions: a rolling upgrade raises the version once the last member speaks it") {
  Controlled cluster(3, 1);
  cluster.registry.protocol_version = kProtocolOf040;
  for (NodeFacts& node : cluster.facts.nodes) node.protocol_version = kProtocolOf040;
  for (NodeFacts& node : cluster.facts.nodes) {
    CHECK(cluster.Settle().protocol_version == kProtocolOf040);
    node.protocol_version = kProtocolVersion + 1;
  }
  cluster.at(3).connected = false;  // It may return with the last release.
  CHECK(cluster.Settle().protocol_version == kProtocolOf040);
  cluster.at(3).connected = true;
  CHECK(cluster.Settle().protocol_version == kProtocolVersion);
  cluster.at(3).connected = false;
  CHECK(cluster.Settle().protocol_version == kProtocolVersion);
}

TEST_CASE("versions: missing features are adopted without a member only if no node reaches it") {
  Controlled cluster(3, 1);
  cluster.registry.protocol_version = 0;
  cluster.registry.missing_features = "slots,together";
  const Registry before = cluster.registry;
  cluster.at(2).protocol_version = kProtocolOf040;
  cluster.at(2).zone = "a change that waits too";
  cluster.at(3).connected = false;
  cluster.at(1).absent = {NameOf(3)};  // It runs 0.3.0, so only node 2 accepts its links.
  CHECK(cluster.Settle() == before);
  cluster.at(2).absent = {NameOf(3)};
  CHECK(cluster.Settle().protocol_version == kProtocolOf040);
  CHECK(cluster.registry.missing_features.empty());
}

TEST_CASE("versions: an older newcomer is not taken in where the members speak a newer version") {
  Controlled cluster(3, 1);
  cluster.Add().protocol_version = kProtocolOf040;
  CHECK_FALSE(cluster.Settle().IsMember(NameOf(4)));
  cluster.at(4).protocol_version = kProtocolVersion;
  CHECK(cluster.Settle().IsMember(NameOf(4)));
}

TEST_CASE("sizing: one Redis splits for an overloaded leader, but not to replace a lost node") {
  Controlled cluster(3, 1);
  cluster.facts.hides_partitions = true;
  for (NodeFacts& node : cluster.facts.nodes) node.threads = 2;
  CHECK(cluster.Resize(Ask::kAutomatic) == 1);
  SUBCASE("overloaded") {
    cluster.facts.measures.at(0).overloaded = true;
    cluster.registry.sizing = ChooseSizing(cluster.registry, cluster.facts);
    CHECK(cluster.Settle().map.groups() == 6);
  }
  SUBCASE("lost") {
    cluster.at(3).connected = false;
    cluster.Add();
    CHECK(cluster.Settle().IsMember(NameOf(4)));
    CHECK(cluster.registry.sizing.partitions == 1);
  }
}

TEST_CASE("sizing: values on disk count for the size of a partition") {
  Controlled cluster(3, 12);
  CHECK(cluster.Resize(Ask::kAutomatic) == 12);
  cluster.facts.partition_bytes_max = 1000;
  for (auto& [id, measure] : cluster.facts.measures) {
    measure.bytes = 10;
    measure.full_bytes = 1100;
  }
  CHECK(ChooseSizing(cluster.registry, cluster.facts).partitions > 12);
  cluster.facts.hides_partitions = true;  // Each node has all keys, so a split gains nothing.
  CHECK(ChooseSizing(cluster.registry, cluster.facts).partitions == 1);
}

TEST_CASE("sizing: one Redis with spare nodes splits for its data, evenly, and merges without it") {
  Controlled cluster(3, 1);
  cluster.facts.hides_partitions = true;
  cluster.Add();
  CHECK(cluster.Resize(Ask::kAutomatic) == 1);
  cluster.at(1).room = 2 * cluster.bytes_per_slot * discovery::kSlots;
  for (int nodes = 4; nodes <= 9; ++nodes) {
    if (nodes > 4) cluster.Add();
    CHECK(cluster.Settle().map.groups() == nodes);
    for (int node = 1; node <= nodes; ++node) CHECK(cluster.PartitionsOn(node) == 3);
  }
  cluster.bytes_per_slot = 10;
  CHECK(cluster.Settle().map.groups() == 9);
  for (auto& [id, measure] : cluster.facts.measures) measure.underused = true;
  CHECK(ChooseSizing(cluster.registry, cluster.facts).partitions == 1);
  SUBCASE("not while a member is away") { cluster.at(2).connected = false; }
  SUBCASE("not under load, even if a node has left") {
    cluster.registry.sizing.nodes = 10;
    cluster.facts.measures.at(0).underused = false;
    cluster.facts.measures.at(0).load = 50'000;
  }
  CHECK(ChooseSizing(cluster.registry, cluster.facts).partitions == 9);
}

TEST_CASE("healing: a store rebuilds the replicas of a dead node") {
  Controlled cluster(4, 4);
  cluster.facts.healing.rebuilds = true;
  cluster.at(4).connected = false;
  for (NodeFacts& node : cluster.facts.nodes) {
    node.absent = {NameOf(4)};
    node.healing.overdue = {IdOf(4)};
  }
  cluster.Settle();
  CHECK(cluster.PartitionsOn(4) == 0);
  CHECK(Encode(cluster.registry).find(NameOf(4) + " active") != std::string::npos);
}

TEST_CASE("majority: there is a deputy only if all members agree on the revision and the absent") {
  Registry registry = RegistryOf(3);
  ControlFacts facts;
  for (const int i : {2, 3}) {
    NodeFacts& node = facts.nodes.emplace_back();
    node.name = NameOf(i);
    node.connected = true;
    node.registry = registry.revision;
    node.absent = std::vector<std::string>{NameOf(1)};
  }
  REQUIRE(DeputyOf(registry, facts) == IdOf(2));
  NodeFacts& other = facts.nodes.back();
  SUBCASE("one still reaches the absent node") { other.absent.clear(); }
  SUBCASE("one does not reach the deputy") { other.absent.push_back(NameOf(2)); }
  SUBCASE("one has another revision") { ++other.registry; }
  CHECK(DeputyOf(registry, facts) == raft::kNobody);
}

TEST_CASE("membership: the control group does not shrink to an even number while one may come") {
  Controlled cluster(4, 4);
  const GroupPlacement before = cluster.registry.control;
  int outside = 1;
  while (before.ReplicaOn(IdOf(outside)) != raft::kNobody) ++outside;
  cluster.at(outside).connected = false;
  cluster.facts.forget = {NameOf(outside % 4 + 1)};
  CHECK(cluster.Settle().control == before);
  cluster.at(outside).connected = true;
  CHECK(cluster.Settle().RemovedNodes().size() == 1);
  CHECK(cluster.registry.control.replicas.size() == 3);
}

TEST_CASE("drain: in a larger cluster the partitions are looked at one by one") {
  Controlled cluster(7);
  cluster.at(6).connected = cluster.at(7).connected = false;
  int refused = 0;
  for (int i = 1; i <= 5; ++i)
    refused += WhyNotDrain(cluster.Settle(), cluster.facts, NameOf(i))
                   .value_or("")
                   .ends_with("would be left without a majority");
  CHECK(refused > 0);
}

TEST_CASE("drain: a change of leader does not refuse it, but a lasting lack of one does") {
  Controlled cluster(4, 4);
  const Registry registry = cluster.Settle();
  const std::string name = registry.Find(registry.placements[0].replicas[0])->name;
  cluster.facts.settled.erase(0);
  CHECK_FALSE(WhyNotDrain(registry, cluster.facts, name).has_value());
  cluster.facts.leaderless = {0};
  CHECK(WhyNotDrain(registry, cluster.facts, name) ==
        "There is no majority in 1 of 4 partitions (0). Try again when the cluster has recovered");
}

TEST_CASE("rebalance: partitions that nobody can lead hold up no other") {
  Controlled cluster(6);
  cluster.facts.leaderless = {0, 1, 2};
  cluster.Add();
  cluster.Settle();
  CHECK(cluster.PartitionsOn(7) >= 4);
}

TEST_CASE("resizing: a group that is founded again is not held to the term of an earlier heir") {
  Controlled cluster(3, 1);
  cluster.facts.leaderless = {1};
  cluster.Resize(Ask::kPartitions, 2);
  cluster.registry.healing.restarts[1] = {.revision = 2, .term = 1 << 20, .heir = IdOf(3)};
  cluster.at(3).connected = false;
  CHECK_FALSE(cluster.Settle().healing.Overrules(IdOf(1), 1, 1));
}

TEST_CASE("resizing: the automatic number follows the nodes") {
  Controlled cluster(1, 1);
  CHECK(cluster.Resize(Ask::kAutomatic) == 1);
  for (const size_t nodes : {3U, 6U}) {
    while (cluster.facts.nodes.size() < nodes) cluster.Add();
    CHECK(cluster.Settle().map.groups() == 4 * nodes);
  }
  cluster.facts.forget = {NameOf(4), NameOf(5), NameOf(6)};
  CHECK(cluster.Settle().map.groups() == 12);
}

TEST_CASE("resizing: no partition stays above partition-size-max, unless it is one slot") {
  constexpr uint64_t kSizeMax = 64 << 20;
  Controlled cluster(3, 12);
  cluster.facts.partition_bytes_max = kSizeMax;
  CHECK(cluster.Resize(Ask::kAutomatic) == 12);
  CHECK(cluster.facts.decided_moves.empty());
  SUBCASE("all slots grow") { cluster.bytes_per_slot = 52'000; }
  SUBCASE("one slot grows") { cluster.large_slots[5000] = 10 * kSizeMax; }
  CHECK(cluster.Settle().map.groups() <= 36);
  CHECK(cluster.facts.decided_moves.size() <= 60);
  for (const auto& [id, measure] : cluster.facts.measures)
    CHECK((measure.bytes <= kSizeMax || cluster.registry.map.SlotsOf(id).size() == 1));
}

TEST_CASE("resizing: moves wait for room, and fit into it") {
  Controlled cluster(3, 1);
  cluster.at(2).room = 0;
  cluster.Resize(Ask::kPartitions, 2);
  CHECK(cluster.facts.decided_moves.empty());
  CHECK(ResizeProgressOf(cluster.registry, cluster.facts)
            .waiting.starts_with("node " + NameOf(2) + " has no room"));
  cluster.at(2).room = cluster.bytes_per_slot * discovery::kSlots / 3;
  CHECK(ResizeProgressOf(cluster.Settle(), cluster.facts).slot_moves == 0);
  CHECK(cluster.facts.decided_moves.size() >= 3);
  CHECK(cluster.facts.decided_moves.size() <= 4);
}

TEST_CASE("resizing: large partitions on one node move apart, and then stay") {
  Controlled cluster(3, 6);
  cluster.Resize(Ask::kReplicationFactor, 1);
  std::vector<uint32_t> large;
  for (uint32_t id = 0; id < 6; ++id) {
    if (cluster.registry.NodesOf(id).front() != IdOf(1)) continue;
    large.push_back(id);
    cluster.large_slots[cluster.registry.map.FirstSlot(id)] = 500 << 20;
  }
  REQUIRE(large.size() == 2);
  cluster.facts.calm = Calm::kLong;
  cluster.Settle();
  CHECK(cluster.registry.NodesOf(large[0]) != cluster.registry.NodesOf(large[1]));
}

TEST_CASE("resizing: a registry whose slots have no owner or two is refused") {
  Controlled cluster(1, 1);
  cluster.Resize(Ask::kPartitions, 2);
  const std::string text = Encode(cluster.registry);
  const std::pair<std::string, std::string> edits[] = {{" 0-8191\n", " 0-8190\n"},
                                                       {" 0-8191\n", " 0-8192\n"},
                                                       {"sizing=2", "sizing=x"},
                                                       {"founded=1", "founded=2"},
                                                       {"\nmap=", "\nother="}};
  for (const auto& edit : edits) {
    CAPTURE(edit.second);
    std::string damaged = text;
    REQUIRE(damaged.find(edit.first) != std::string::npos);
    damaged.replace(damaged.find(edit.first), edit.first.size(), edit.second);
    CHECK_FALSE(DecodeRegistry(damaged).has_value());
  }
}

TEST_CASE("resizing: figures that change a little are announced unchanged") {
  const auto with = [](uint64_t bytes, uint64_t load) {
    return NodeMeasures{.threads = 1, .partitions = {{.bytes = bytes, .load = load}}};
  };
  const NodeMeasures announced = with(100'000'000, 10'000);
  CHECK(Steadied(announced, with(101'000'000, 11'000)) == announced);
  CHECK(Steadied(announced, with(110'000'000, 11'000)) == with(110'000'000, 10'000));
  CHECK(Steadied(announced, with(101'000'000, 0)) == with(100'000'000, 0));
}

TEST_CASE("resizing: a node announces the memory that it has freed since its last report") {
  const auto announced_after = [](uint64_t room) {
    return Steadied({.threads = 1, .room = 320'000'000}, {.threads = 1, .room = room}).room;
  };
  CHECK(announced_after(380'000'000) == 380'000'000);
  CHECK(announced_after(322'000'000) == 320'000'000);
  CHECK(announced_after(300'000'000) == 320'000'000);
  CHECK(announced_after(270'000'000) == 270'000'000);
}

}  // namespace
}  // namespace server
