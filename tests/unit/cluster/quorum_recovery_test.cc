#include "server/cluster/healing/quorum_recovery.h"

#include <doctest/doctest.h>

#include "server/cluster/healing/cache_rules.h"
#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

constexpr raft::Position kEarly = {.term = 2, .index = 90};
constexpr raft::Position kLate = {.term = 3, .index = 10};

// Nodes 1, 2, ... that are all connected; partition 0 lives on the first three.
struct GroupOfThree {
  GroupOfThree() {
    registry.revision = 9;
    for (int i = 1; i <= 5; ++i) {
      const raft::NodeId id = *NodeIdOf(NameOf(i));
      registry.nodes.push_back({.name = NameOf(i), .stable_name = {}, .zone = {}, .seat = id});
      facts.nodes.push_back({.name = NameOf(i),
                             .cluster = {},
                             .stable_name = {},
                             .zone = {},
                             .connected = true,
                             .registry = 9,
                             .lost = {},
                             .stranded = {}});
    }
    registry.placements = {{.since = 1, .replicas = {At(1), At(2), At(3)}, .past = {}}};
  }

  raft::NodeId At(int node, Generation generation = 0) const {
    return ReplicaIdOf(*NodeIdOf(NameOf(node)), generation);
  }
  NodeFacts& Facts(int node) { return facts.nodes[static_cast<size_t>(node - 1)]; }
  void IsLost(int node, raft::Position last, Generation generation = 0) {
    Facts(node).lost = {{0, generation, last}};
  }
  void IsStranded(int node, raft::Position last, std::vector<raft::NodeId> voters,
                  Generation generation = 0) {
    Facts(node).stranded = {{0, generation, {last, {std::move(voters), {}, {}}}}};
  }
  // Returns the number of the node to recover from, or 0 if recovery must wait.
  int Home() const {
    const std::optional<RecoverySource> source = FindRecoverySource(registry, facts, 0);
    for (int i = 1; source && i <= 5; ++i) {
      if (source->node == NodeOf(At(i))) return i;
    }
    return 0;
  }

  Registry registry;
  ControlFacts facts;
};

}  // namespace

TEST_CASE("quorum loss: the furthest replica is chosen, intact or lost") {
  for (const bool sound_is_further : {true, false}) {
    GroupOfThree cluster;
    cluster.IsStranded(1, sound_is_further ? kLate : kEarly,
                       {cluster.At(1), cluster.At(2), cluster.At(3)});
    cluster.IsLost(2, sound_is_further ? kEarly : kLate);
    cluster.IsLost(3, {});
    CHECK(cluster.Home() == (sound_is_further ? 1 : 2));
  }
}

TEST_CASE("quorum loss: a cache goes on if two lost voters have successors that cannot join") {
  GroupOfThree cluster;
  cluster.registry.placements[0] = {
      .since = 9, .replicas = {cluster.At(1), cluster.At(2, 1), cluster.At(3, 1)}, .past = {}};
  cluster.IsStranded(1, kLate, {cluster.At(1), cluster.At(2), cluster.At(3)});
  for (const int node : {2, 3}) cluster.IsStranded(node, {}, {}, /*generation=*/1);
  Round round(cluster.registry, cluster.facts);
  RestartPartitions(round);
  CHECK(round.next().healing.RestartOf(0) != nullptr);
}

TEST_CASE("quorum loss: an outgoing replica with data is preferred to empty ones") {
  GroupOfThree cluster;
  cluster.registry.placements[0].past = {cluster.At(4)};
  for (const int node : {1, 2, 3}) cluster.IsLost(node, {});
  CHECK(cluster.Home() == 1);
  cluster.IsLost(4, kEarly);
  CHECK(cluster.Home() == 4);
  cluster.Facts(4).connected = false;
  CHECK(cluster.Home() == 0);
  cluster.facts.healing.may_lose_keys = true;
  CHECK(cluster.Home() == 1);
}

TEST_CASE("quorum loss: nothing is given up while a majority may be intact") {
  GroupOfThree cluster;
  const std::vector<raft::NodeId> members{cluster.At(1), cluster.At(2), cluster.At(3)};
  cluster.IsStranded(1, kEarly, members);
  cluster.IsStranded(2, kEarly, members);
  cluster.IsLost(3, kLate);
  CHECK(cluster.Home() == 0);
  cluster.Facts(2).stranded.clear();
  CHECK(cluster.Home() == 0);  // It may load, or follow a leader.
  cluster.IsLost(2, kUnknownPosition);
  CHECK(cluster.Home() == 0);
  cluster.IsLost(2, kEarly);
  cluster.Facts(2).connected = false;
  CHECK(cluster.Home() == 0);
  cluster.Facts(2).connected = true;
  CHECK(cluster.Home() == 3);
}

// Two replicas were lost while their leader was still taken for one, and wiped for new ones, which
// it could not take in any more.
TEST_CASE("quorum loss: an intact replica is chosen if its new peers never joined it") {
  GroupOfThree cluster;
  GroupPlacement& place = cluster.registry.placements[0];
  place = {.since = 8,
           .replicas = {cluster.At(1), cluster.At(2, 1), cluster.At(3, 1)},
           .past = {cluster.At(2), cluster.At(3)}};
  cluster.IsStranded(1, kEarly, {cluster.At(1), cluster.At(2), cluster.At(3)});
  cluster.IsStranded(2, {}, {}, 1);
  cluster.IsStranded(3, {}, {}, 1);
  CHECK(cluster.Home() == 1);
  cluster.Facts(3).registry = 7;  // It may not have wiped the old one yet, which then votes.
  CHECK(cluster.Home() == 0);
}

// Its replica was to move from node 4 to node 3.
TEST_CASE("quorum loss: an outgoing replica that has more, or may be elected, is not ignored") {
  GroupOfThree cluster;
  GroupPlacement& place = cluster.registry.placements[0];
  place.since = 8;
  place.past = {cluster.At(4)};
  cluster.IsStranded(1, kEarly, {cluster.At(1), cluster.At(2), cluster.At(3)});
  cluster.IsLost(2, kEarly);
  cluster.IsLost(3, {});
  CHECK(cluster.Home() == 1);
  cluster.Facts(4).registry = 7;
  CHECK(cluster.Home() == 0);  // It may not know yet that its replica is outgoing.
  cluster.facts.leaderless = {0};
  CHECK(cluster.Home() == 1);
  cluster.Facts(4).has_just_returned = true;
  CHECK(cluster.Home() == 0);
  cluster.facts.healing.may_lose_keys = true;
  CHECK(cluster.Home() == 1);
  cluster.facts.healing.may_lose_keys = false;
  cluster.Facts(4).registry = 9;
  cluster.IsStranded(4, kLate, {cluster.At(1), cluster.At(2), cluster.At(3)});
  CHECK(cluster.Home() == 4);
  cluster.IsStranded(4, kEarly, {cluster.At(1), cluster.At(2), cluster.At(4)});
  CHECK(cluster.Home() == 0);  // With node 1.
  cluster.IsStranded(4, kUnknownPosition, {});
  CHECK(cluster.Home() == 0);  // It loads.
  cluster.Facts(4) = {
      .name = NameOf(4), .cluster = {}, .stable_name = {}, .zone = {}, .lost = {}, .stranded = {}};
  CHECK(cluster.Home() == 0);  // It is away, with what it has.
}

TEST_CASE("quorum loss: an intact outgoing replica is compared with lost and with empty ones") {
  GroupOfThree cluster;
  cluster.registry.placements[0].past = {cluster.At(4)};
  for (const int node : {1, 2}) cluster.IsLost(node, kEarly);
  SUBCASE("the new replica is lost") { cluster.IsLost(3, {}); }
  SUBCASE("the new replica is empty") { cluster.IsStranded(3, {}, {}); }
  cluster.IsStranded(4, kUnknownPosition, {});
  CHECK(cluster.Home() == 0);
  cluster.IsStranded(4, kLate, {cluster.At(1), cluster.At(2), cluster.At(4)});
  CHECK(cluster.Home() == 4);
}

TEST_CASE("quorum loss: a group that was stopped in order does not wait for a former replica") {
  GroupOfThree cluster;
  cluster.registry.placements[0].past = {cluster.At(4)};
  for (const int node : {1, 2, 3}) {
    cluster.IsLost(node, kLate);
    cluster.Facts(node).lost[0].is_warm = true;
  }
  cluster.IsStranded(4, kUnknownPosition, {});
  CHECK(cluster.Home() == 1);
}

// A recovered group may reuse terms.
TEST_CASE("quorum loss: a replica from before an earlier recovery neither wins nor blocks") {
  GroupOfThree cluster;
  cluster.registry.placements[0] = {
      .replicas = {cluster.At(1, 1), cluster.At(2, 1), cluster.At(3, 1)},
      .past = {cluster.At(1), cluster.At(2), cluster.At(4)}};
  cluster.IsStranded(1, kEarly, cluster.registry.placements[0].replicas, 1);
  for (const int node : {2, 3}) cluster.IsLost(node, {}, 1);
  cluster.IsStranded(4, kLate, {cluster.At(1), cluster.At(2), cluster.At(4)});
  CHECK(cluster.Home() == 4);  // Its peers were only replaced.
  SUBCASE("the loss is recorded") { cluster.registry.healing.losses[0].recovered = 5; }
  SUBCASE("0.2.0 has recovered it") { cluster.registry.placements[0].recreated = cluster.At(1, 1); }
  CHECK(cluster.Home() == 1);
  cluster.IsStranded(4, kLate, {cluster.At(1, 1), cluster.At(2, 1), cluster.At(4)});
  cluster.IsLost(1, kEarly, 1);
  CHECK(cluster.Home() == 4);  // It has been a member since.
}

// Node 4 was away while its replica moved to node 3.
TEST_CASE(
    "quorum loss: an outdated replica that cannot win an election does not prevent recovery") {
  GroupOfThree cluster;
  cluster.registry.placements[0].past = {cluster.At(4)};
  cluster.IsStranded(1, kLate, {cluster.At(1), cluster.At(2), cluster.At(3)});
  cluster.IsLost(2, kEarly);
  cluster.IsLost(3, {});
  cluster.IsStranded(4, kEarly, {cluster.At(1), cluster.At(2), cluster.At(4)});
  CHECK(cluster.Home() == 1);
  cluster.IsStranded(4, kEarly, {cluster.At(1), cluster.At(4), cluster.At(5)});
  CHECK(cluster.Home() == 0);  // Node 5 may vote for it.
  cluster.IsStranded(5, {}, {}, 1);
  CHECK(cluster.Home() == 1);  // Node 5 has replaced that voter.
}

// The group was recovered from node 1, whose disk was lost before another replica joined.
TEST_CASE("quorum loss: what was passed over before is better than nothing") {
  GroupOfThree cluster;
  GroupPlacement& place = cluster.registry.placements[0];
  place = {.since = 8,
           .replicas = {cluster.At(1, 1)},
           .past = {cluster.At(1), cluster.At(2), cluster.At(3)},
           .recreated = cluster.At(1, 1)};
  cluster.registry.nodes[0].state = RegistryNode::State::kRemoved;
  cluster.registry.nodes[4].seat = NodeOf(cluster.At(1));  // Node 5 replaced it.
  cluster.IsLost(2, kEarly);
  cluster.IsLost(3, kLate);
  CHECK(cluster.Home() == 3);
  cluster.Facts(3).lost[0].last = kUnknownPosition;
  CHECK(cluster.Home() == 0);
  cluster.Facts(3).connected = false;
  CHECK(cluster.Home() == 0);
  cluster.Facts(3).connected = true;
  cluster.Facts(3).lost.clear();
  cluster.Facts(2).lost.clear();
  CHECK(cluster.Home() == 5);
}

}  // namespace server
