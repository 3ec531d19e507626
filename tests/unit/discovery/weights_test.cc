#include "discovery/weights.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/random.h"

namespace discovery {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;

struct WeighedCluster {
  WeighedCluster(uint64_t count, uint32_t partitions, uint32_t copies)
      : factor(copies), room(count, UINT64_MAX), weights(partitions) {
    for (uint64_t id = 1; id <= count; ++id)
      nodes.push_back({id, "zone " + std::to_string(id % 3)});
    placement = Place(nodes, partitions, factor);
  }

  // Returns the number of calls that changed something.
  int Settle() {
    for (int calls = 0;; ++calls) {
      REQUIRE(calls < 20);
      const Placement next = EvenOut(nodes, room, weights, placement);
      if (next == placement) return calls;
      placement = next;
    }
  }

  // The largest sum on a node, divided by the mean.
  double Peak(uint64_t Weight::*kind) const {
    std::map<uint64_t, double> sums;
    double total = 0;
    for (size_t p = 0; p < weights.size(); ++p) {
      for (size_t i = 0; i < (kind == &Weight::load ? 1 : factor); ++i) {
        sums[placement.replicas[p][i]] += static_cast<double>(weights[p].*kind);
        total += static_cast<double>(weights[p].*kind);
      }
    }
    double peak = 0;
    for (const auto& [node, sum] : sums) peak = std::max(peak, sum);
    return peak * static_cast<double>(nodes.size()) / total;
  }

  // The partitions of node 1 are four times as heavy as the others.
  void Skew(uint64_t Weight::*kind, uint64_t light) {
    for (size_t p = 0; p < weights.size(); ++p) {
      const std::vector<uint64_t>& row = placement.replicas[p];
      const bool heavy = kind == &Weight::load ? row[0] == 1 : std::ranges::count(row, 1U) != 0;
      weights[p].*kind = heavy ? 4 * light : light;
    }
  }

  uint32_t factor;
  std::vector<RingNode> nodes;
  std::vector<uint64_t> room;
  std::vector<Weight> weights;
  Placement placement;
};

}  // namespace

TEST_CASE("weights: large partitions are spread, and Place keeps the result") {
  for (const uint32_t factor : {1U, 3U}) {
    CAPTURE(factor);
    WeighedCluster cluster(6, 36, factor);
    cluster.Skew(&Weight::bytes, 100 * kMegabyte);
    REQUIRE(cluster.Peak(&Weight::bytes) > 1.5);
    cluster.Settle();
    CHECK(cluster.Peak(&Weight::bytes) < 1.15);
    const Placement again = Place(cluster.nodes, 36, factor, cluster.placement);
    for (size_t p = 0; p < 36; ++p) {
      const std::vector<uint64_t>& row = cluster.placement.replicas[p];
      CHECK(std::ranges::is_permutation(row, again.replicas[p]));
      CHECK(row[0] == again.replicas[p][0]);
      std::set<uint64_t> zones;
      for (const uint64_t node : row) zones.insert(node % 3);
      CHECK(zones.size() == factor);
    }
  }
}

TEST_CASE("weights: busy partitions get different leaders") {
  WeighedCluster cluster(3, 18, 3);
  cluster.Skew(&Weight::load, 5000);
  REQUIRE(cluster.Peak(&Weight::load) > 1.9);
  cluster.Settle();
  CHECK(cluster.Peak(&Weight::load) <= 1.25);
}

TEST_CASE("weights: nothing is copied for a small difference, or to a full node") {
  WeighedCluster cluster(6, 36, 1);
  cluster.Skew(&Weight::bytes, kMegabyte);
  cluster.Skew(&Weight::load, 50);
  CHECK(cluster.Settle() == 0);
  cluster.Skew(&Weight::bytes, 100 * kMegabyte);
  cluster.room.assign(6, 50 * kMegabyte);
  CHECK(cluster.Settle() == 0);
}

TEST_CASE("weights: bytes and load that disagree do not move replicas back and forth") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    WeighedCluster cluster(7, 28, seed % 2 == 0 ? 1 : 3);
    uint64_t state = seed;
    for (Weight& weight : cluster.weights)
      weight = {base::NextRandom(state) % (900 * kMegabyte), base::NextRandom(state) % 50'000};
    CHECK(cluster.Settle() < 10);
  }
}

}  // namespace discovery
