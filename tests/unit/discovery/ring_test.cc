#include "discovery/ring.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/random.h"

using discovery::Place;
using discovery::Placement;
using discovery::RingNode;

namespace {

std::vector<RingNode> RandomNodes(std::mt19937_64& random, size_t count, size_t zones = 0) {
  std::vector<RingNode> nodes;
  for (size_t i = 0; i < count; ++i) {
    nodes.push_back({random(), zones == 0 ? "" : "zone-" + std::to_string(i % zones)});
  }
  return nodes;
}

size_t CeilDiv(size_t a, size_t b) { return (a + b - 1) / b; }

// Counts the replicas in `now` that are not in `before`, and so must be copied.
size_t Moved(const Placement& before, const Placement& now) {
  size_t moved = 0;
  for (size_t p = 0; p < now.replicas.size(); ++p) {
    for (const uint64_t id : now.replicas[p]) {
      moved += std::ranges::count(before.replicas[p], id) == 0;
    }
  }
  return moved;
}

// A lower bound on the copies for any even placement on `nodes`: the lost and surplus replicas, or
// the replicas that underloaded nodes lack.
size_t LeastMoved(const Placement& before, std::span<const RingNode> nodes) {
  std::map<uint64_t, size_t> held;
  for (const RingNode& node : nodes) held[node.id] = 0;
  size_t homeless = 0;
  size_t all = 0;
  for (const auto& replicas : before.replicas) {
    for (const uint64_t id : replicas) {
      ++all;
      if (held.contains(id)) ++held[id];
      if (!held.contains(id)) ++homeless;
    }
  }
  size_t lacking = 0;
  for (const auto& [id, count] : held) {
    const size_t most = CeilDiv(all, nodes.size());
    if (count > most) homeless += count - most;
    if (count < all / nodes.size()) lacking += all / nodes.size() - count;
  }
  return std::max(homeless, lacking);
}

void CheckBalance(const Placement& placement, size_t nodes, size_t partitions, size_t factor) {
  std::map<uint64_t, size_t> held;
  std::map<uint64_t, size_t> led;
  for (const auto& replicas : placement.replicas) {
    REQUIRE(replicas.size() == std::min(factor, nodes));
    REQUIRE(std::set(replicas.begin(), replicas.end()).size() == replicas.size());
    ++led[replicas.front()];
    for (const uint64_t id : replicas) ++held[id];
  }
  const size_t all = partitions * std::min(factor, nodes);
  for (const auto& [id, count] : held) CHECK(count <= CeilDiv(all, nodes));
  for (const auto& [id, count] : led) CHECK(count <= CeilDiv(partitions, nodes));
  if (partitions < nodes) return;
  CHECK(held.size() == nodes);
  CHECK(led.size() == nodes);
}

size_t PartitionsWithSharedZone(const Placement& placement, const std::vector<RingNode>& nodes) {
  std::map<uint64_t, std::string> zone_of;
  for (const RingNode& node : nodes) zone_of[node.id] = node.zone;
  return static_cast<size_t>(std::ranges::count_if(placement.replicas, [&](const auto& replicas) {
    std::set<std::string> zones;
    for (const uint64_t id : replicas) zones.insert(zone_of[id]);
    return zones.size() < replicas.size();
  }));
}

}  // namespace

TEST_CASE("ring: nobody holds or leads more than its share, whatever the sizes") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    for (const size_t count : {1, 2, 3, 4, 5, 7, 12, 30}) {
      for (const uint32_t partitions : {1U, 2U, 16U, 50U}) {
        for (const uint32_t factor : {1U, 2U, 3U, 5U}) {
          CAPTURE(count);
          CAPTURE(partitions);
          CAPTURE(factor);
          const std::vector<RingNode> nodes = RandomNodes(random, count, seed % 4);
          CheckBalance(Place(nodes, partitions, factor), count, partitions, factor);
        }
      }
    }
  }
}

TEST_CASE("ring: every node of the smallest cluster holds everything and leads a third") {
  const std::vector<RingNode> nodes = {{1, ""}, {2, ""}, {3, ""}};
  const Placement placement = Place(nodes, 16, 3);
  CheckBalance(placement, 3, 16, 3);
}

TEST_CASE("ring: the answer does not hang on the order of the node list") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    std::vector<RingNode> nodes = RandomNodes(random, 9, 3);
    const Placement placement = Place(nodes, 64, 3);
    for (int i = 0; i < 5; ++i) {
      std::ranges::shuffle(nodes, random);
      CHECK(Place(nodes, 64, 3) == placement);
    }
  }
}

// Nodes of different versions must use the same hash constants. Otherwise a rolling upgrade would
// move every partition twice.
TEST_CASE("ring: placement stays the same from version to version") {
  const std::vector<RingNode> nodes = {{11, "a"}, {22, "b"}, {33, "c"}, {44, "a"}};
  const Placement placement = Place(nodes, 4, 2);
  CHECK(placement.replicas ==
        std::vector<std::vector<uint64_t>>{{22, 44}, {11, 22}, {33, 11}, {44, 33}});
}

TEST_CASE("ring: zones of a partition are distinct where the zones have room") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    for (const size_t count : {3, 6, 9, 12, 30}) {
      CAPTURE(count);
      const std::vector<RingNode> nodes = RandomNodes(random, count, 3);
      CHECK(PartitionsWithSharedZone(Place(nodes, 64, 3), nodes) == 0);
    }
    for (const size_t count :
         {7, 10, 13}) {  // Five zones of unequal size still have room for three.
      CAPTURE(count);
      const std::vector<RingNode> nodes = RandomNodes(random, count, 5);
      CHECK(PartitionsWithSharedZone(Place(nodes, 64, 3), nodes) == 0);
    }
  }
}

TEST_CASE("ring: a zone that is slightly smaller still gets a replica of each partition") {
  std::mt19937_64 random(1);
  const std::vector<RingNode> nodes = RandomNodes(random, 62, 3);  // 21, 21 and 20.
  const Placement placement = Place(nodes, 1024, 3);
  CHECK(PartitionsWithSharedZone(placement, nodes) == 0);
  CHECK(Place(nodes, 1024, 3, placement) == placement);
}

TEST_CASE("ring: too few zones cost distinctness, never balance or replicas") {
  std::mt19937_64 random(1);
  const std::vector<RingNode> nodes = RandomNodes(random, 6, 2);
  CheckBalance(Place(nodes, 32, 3), 6, 32, 3);
}

TEST_CASE("ring: one node more or less moves the least that keeps all even") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    for (const uint32_t partitions : {16U, 64U, 256U}) {
      for (const size_t count : {4, 5, 6, 7, 10, 13}) {
        CAPTURE(partitions);
        CAPTURE(count);
        const std::vector<RingNode> nodes = RandomNodes(random, count);
        const std::span<const RingNode> fewer = std::span(nodes).first(count - 1);
        const Placement with = Place(nodes, partitions, 3);
        const Placement without = Place(fewer, partitions, 3, with);
        CheckBalance(without, count - 1, partitions, 3);
        // If all underloaded nodes already hold a partition, another partition must move too.
        const size_t least = LeastMoved(with, fewer);
        CHECK(Moved(with, without) <= least + least / 8 + 3);
        const Placement again = Place(nodes, partitions, 3, without);
        CheckBalance(again, count, partitions, 3);
        CHECK(Moved(without, again) == LeastMoved(without, nodes));
      }
    }
  }
}

TEST_CASE("ring: nodes come and go in a large cluster with zones, and little moves") {
  constexpr uint32_t kPartitions = 1024;
  const uint64_t seed = sim::Seeds(8).front();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  const std::vector<RingNode> all = RandomNodes(random, 120, 5);
  std::vector<RingNode> nodes(all.begin(), all.begin() + 99);
  Placement placement = Place(nodes, kPartitions, 3);
  size_t moved = 0;
  size_t least = 0;
  for (size_t next = 99; next < all.size(); ++next) {
    const Placement before = placement;
    if (next % 3 == 0) nodes.erase(nodes.begin() + static_cast<long>(random() % nodes.size()));
    if (next % 3 != 0) nodes.push_back(all[next]);
    placement = Place(nodes, kPartitions, 3, before);
    CheckBalance(placement, nodes.size(), kPartitions, 3);
    CHECK(PartitionsWithSharedZone(placement, nodes) == 0);
    CHECK(Place(nodes, kPartitions, 3, placement) == placement);
    moved += Moved(before, placement);
    least += LeastMoved(before, nodes);
  }
  CAPTURE(moved);
  CAPTURE(least);
  CHECK(moved * 10 <= least * 11);
}

TEST_CASE("ring: what is placed well stays, however unequal the zones") {
  for (const uint64_t seed : sim::Seeds(8)) {
    std::mt19937_64 random(seed);
    for (const size_t zones : {0, 1, 2, 3, 4}) {
      for (const uint32_t factor : {1U, 3U, 5U}) {
        CAPTURE(seed);
        CAPTURE(zones);
        CAPTURE(factor);
        std::vector<RingNode> nodes = RandomNodes(random, 2 + random() % 12, zones);
        for (RingNode& node : nodes) {
          if (zones != 0 && random() % 3 == 0) node.zone = "zone-0";
        }
        for (const uint32_t partitions : {1U, 2U, 3U, 5U, 8U, 48U}) {
          CAPTURE(partitions);
          const Placement placement = Place(nodes, partitions, factor);
          CHECK(Place(nodes, partitions, factor, placement) == placement);
          const std::span<const RingNode> fewer = std::span(nodes).subspan(1);
          const Placement without = Place(fewer, partitions, factor, placement);
          CHECK(Place(fewer, partitions, factor, without) == without);
        }
      }
    }
  }
}

TEST_CASE("ring: zones that become known are made use of") {
  std::mt19937_64 random(3);
  std::vector<RingNode> nodes = RandomNodes(random, 9);
  const Placement before = Place(nodes, 64, 3);
  for (size_t i = 0; i < nodes.size(); ++i) nodes[i].zone = std::to_string(i % 3);
  const size_t shared = PartitionsWithSharedZone(before, nodes);
  REQUIRE(shared > 0);
  const Placement now = Place(nodes, 64, 3, before);
  CHECK(PartitionsWithSharedZone(now, nodes) == 0);
  CHECK(Moved(before, now) <= shared * 2);
}

TEST_CASE("ring: replication factors of 1, 3 and 5 in three and five zones") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    for (const uint32_t factor : {1U, 3U, 5U}) {
      for (const size_t zones : {3, 5}) {
        for (const size_t count : {5, 10, 15}) {
          CAPTURE(factor);
          CAPTURE(zones);
          CAPTURE(count);
          const std::vector<RingNode> nodes = RandomNodes(random, count, zones);
          const Placement placement = Place(nodes, 48, factor);
          CheckBalance(placement, count, 48, factor);
          // Separation is always possible with equally large zones, at least one per replica.
          const bool room = factor <= zones && count % zones == 0;
          if (room) CHECK(PartitionsWithSharedZone(placement, nodes) == 0);
        }
      }
    }
  }
}

TEST_CASE("ring: a zone that is lost leaves a majority of every partition") {
  std::mt19937_64 random(5);
  const std::vector<RingNode> nodes = RandomNodes(random, 9, 3);
  const Placement placement = Place(nodes, 64, 3);
  for (const char* lost : {"zone-0", "zone-1", "zone-2"}) {
    for (const auto& replicas : placement.replicas) {
      const auto gone = std::ranges::count_if(replicas, [&](uint64_t id) {
        return std::ranges::find(nodes, id, &RingNode::id)->zone == lost;
      });
      CHECK(gone <= 1);
    }
  }
}

TEST_CASE("ring: growing from three nodes to four copies nothing but what the fourth holds") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const std::vector<RingNode> nodes = RandomNodes(random, 4);
    CHECK(Moved(Place(std::span(nodes).first(3), 16, 3), Place(nodes, 16, 3)) == 12);
  }
}

TEST_CASE("ring: no nodes, no replicas") {
  CHECK(Place({}, 3, 3).replicas == std::vector<std::vector<uint64_t>>(3));
}

TEST_CASE("ring: the largest number of partitions is placed as evenly") {
  std::mt19937_64 random(7);
  const std::vector<RingNode> nodes = RandomNodes(random, 5, 5);
  CheckBalance(Place(nodes, 16384, 3), 5, 16384, 3);
}
