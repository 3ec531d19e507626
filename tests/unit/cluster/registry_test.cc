#include "server/cluster/membership/registry.h"

#include <doctest/doctest.h>

#include "server/cluster/placement/controller.h"
#include "tests/simulation/random.h"
#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

Registry Sample() {
  std::vector<RegistryNode> nodes;
  for (int i = 1; i <= 5; ++i) {
    nodes.push_back({NameOf(i), "host " + std::to_string(i) + "=%,\n", i % 2 == 0 ? "zone b" : "",
                     RegistryNode::State::kActive, raft::kNobody});
  }
  Registry registry = FirstRegistry(std::string(40, 'b'), nodes, 16, 3);
  registry.revision = 7;
  const raft::NodeId old = registry.placements[2].replicas[0];
  registry.placements[2].Replace(old, *registry.placements[2].NextReplicaOn(old));
  registry.placements[2].since = 7;
  registry.nodes[1].state = RegistryNode::State::kLeaving;
  return registry;
}

}  // namespace

TEST_CASE("registry: it is read as it was written, and damage is refused or sound") {
  const Registry registry = Sample();
  const std::string text = Encode(registry);
  const auto read = DecodeRegistry(text);
  REQUIRE(read.has_value());
  CHECK(*read == registry);
  CHECK(RevisionOf(text) == 7);
  for (size_t cut = 0; cut < text.size(); ++cut) {
    const auto part = DecodeRegistry(text.substr(0, cut));
    if (part)
      CHECK(part->placements.size() < registry.placements.size());  // Whole lines are missing.
  }
  sim::Random random(7);
  for (int i = 0; i < 5000; ++i) {
    std::string damaged = text;
    damaged[random.Below(damaged.size())] = static_cast<char>(random.Below(256));
    const auto other = DecodeRegistry(damaged);
    if (!other) continue;
    for (const GroupPlacement& place : other->placements) {
      REQUIRE(!place.replicas.empty());
      for (const raft::NodeId id : place.replicas) REQUIRE(other->Find(id) != nullptr);
    }
  }
}

TEST_CASE("registry: what nobody may act on is refused") {
  const auto refused = [](const auto& change) {
    Registry registry = Sample();
    change(registry);
    return !DecodeRegistry(Encode(registry)).has_value();
  };
  CHECK_FALSE(refused([](Registry&) {}));
  CHECK(refused([](Registry& r) { r.placements[0].replicas.clear(); }));
  CHECK(
      refused([](Registry& r) { r.placements[0].replicas[1] = r.placements[0].replicas[0] + 1; }));
  CHECK(refused([](Registry& r) { r.placements[0].replicas[0] = 0x7777000000000000; }));
  CHECK(refused([](Registry& r) { r.placements[0].since = 8; }));
  CHECK(refused([](Registry& r) { r.nodes[1].name = r.nodes[0].name; }));
  CHECK(refused([](Registry& r) { r.nodes[1].seat = r.nodes[0].seat; }));
  CHECK(refused([](Registry& r) { r.revision = 0; }));
  CHECK(refused([](Registry& r) { r.control.replicas.clear(); }));
  CHECK(refused([](Registry& r) { r.placements.clear(); }));
  // A generation that was there before must not come back.
  CHECK(refused([](Registry& r) { r.placements[2].past[0] = r.placements[2].replicas[0]; }));

  std::string text = Encode(Sample());
  text.replace(text.find("version=5"), 9, "version=1");
  CHECK_FALSE(DecodeRegistry(text).has_value());
  CHECK(WhyNotARegistry(text).find("version 1") != std::string::npos);
}

TEST_CASE("registry: no generation of a node comes twice in a place") {
  GroupPlacement place;
  const raft::NodeId a = *NodeIdOf(NameOf(1));
  const raft::NodeId b = *NodeIdOf(NameOf(2));
  place.replicas = {a, b};
  CHECK(place.NextReplicaOn(a) == ReplicaIdOf(a, 1));
  place.Replace(a, ReplicaIdOf(a, 1));
  CHECK(place.replicas == std::vector<raft::NodeId>{ReplicaIdOf(a, 1), b});
  place.Replace(ReplicaIdOf(a, 1), raft::kNobody);
  CHECK(place.ReplicaOn(a) == raft::kNobody);
  CHECK(place.NextReplicaOn(a) == ReplicaIdOf(a, 2));
  place.Replace(raft::kNobody, ReplicaIdOf(a, 2));
  CHECK(place.NextReplicaOn(a) == ReplicaIdOf(a, 3));
  place.replicas[1] = ReplicaIdOf(a, 0xffff);
  CHECK_FALSE(place.NextReplicaOn(a).has_value());
  // A new node starts at generation 1, because only founders have generation 0.
  CHECK(place.NextReplicaOn(*NodeIdOf(NameOf(3))) == ReplicaIdOf(*NodeIdOf(NameOf(3)), 1));
}

}  // namespace server
