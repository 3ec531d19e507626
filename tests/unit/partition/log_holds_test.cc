// Tests log retention for followers that receive a snapshot, with production hosts and logs.
#include <doctest/doctest.h>

#include <algorithm>

#include "tests/simulation/partition_cluster.h"

namespace {

using sim::PartitionCluster;
using sim::PartitionNode;

constexpr int kKeys = 400;

// Three members, and a fourth that is to join them. A transfer takes long enough for several
// checkpoints, each of which would release the log.
PartitionCluster::Options WithANewcomer(uint64_t seed) {
  return {.seed = seed,
          .nodes = 4,
          .founders = 3,
          .faults = {.delay_min_ms = 2, .delay_max_ms = 4},
          .checkpoint_log_bytes = 8000,
          .kept_log_bytes = 1000,
          .snapshot_chunk_bytes = 100,
          .window_bytes_max = 1000};
}

void Write(PartitionCluster& cluster) {
  PartitionNode* leader = cluster.Leader();
  if (leader == nullptr || !cluster.random().Percent(25)) return;
  const std::string key = "key" + std::to_string(cluster.random().Below(kKeys));
  leader->Submit({"set", key, std::string(100, 'x')}, [](const std::string&) {});
}

void RunWriting(PartitionCluster& cluster, uint64_t ms) {
  cluster.RunUntil(
      [&] {
        Write(cluster);
        return false;
      },
      ms);
}

size_t SnapshotsSent(PartitionCluster& cluster) {
  size_t sent = 0;
  for (raft::NodeId id = 1; id <= cluster.size(); ++id) {
    for (const std::string& event : cluster.node(id).events) {
      sent += event.starts_with("sends a snapshot");
    }
  }
  return sent;
}

// Until all four vote; false if that takes too long.
bool Join(PartitionCluster& cluster, uint64_t ms_max) {
  for (raft::NodeId id = 1; id <= cluster.size(); ++id) {
    cluster.node(id).host().membership().SetWanted({1, 2, 3, 4}, 2);
  }
  for (uint64_t ms = 0; ms < ms_max; ms += 100) {
    RunWriting(cluster, 100);
    PartitionNode* leader = cluster.Leader();
    if (leader != nullptr && leader->host().membership().settled_revision() == 2) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("log holds: a replica joins by one snapshot however much is written meanwhile") {
  for (const uint64_t seed : sim::Seeds(5)) {
    CAPTURE(seed);
    PartitionCluster cluster(WithANewcomer(seed));
    cluster.WaitForLeader();
    RunWriting(cluster, 2000);
    REQUIRE(Join(cluster, 20'000));
    CHECK(SnapshotsSent(cluster) == 1);

    // The new member has caught up, so its hold is released.
    RunWriting(cluster, 3000);
    PartitionNode& leader = cluster.WaitForLeader();
    CHECK(leader.host().checkpoints().log_bytes_since() < 20'000);
  }
}

TEST_CASE("log holds: a follower that goes away is not waited for without end") {
  PartitionCluster cluster(WithANewcomer(7));
  cluster.WaitForLeader();
  RunWriting(cluster, 2000);
  for (raft::NodeId id = 1; id <= 3; ++id)
    cluster.node(id).host().membership().SetWanted({1, 2, 3, 4}, 2);
  REQUIRE(cluster.RunUntil([&] { return SnapshotsSent(cluster) == 1; }));
  cluster.node(4).Crash();
  RunWriting(cluster, 10'000);
  PartitionNode& leader = cluster.WaitForLeader();
  CHECK(leader.host().checkpoints().log_bytes_since() > 100'000);
  RunWriting(cluster, server::LogHolds::kIdleTimeoutMs + 2000);
  CHECK(leader.host().checkpoints().log_bytes_since() < 20'000);
}

TEST_CASE("log holds: the shard's log becomes no longer than it may") {
  PartitionCluster::Options options = WithANewcomer(7);
  options.held_log_bytes_max = 4 * (64 << 10);  // Four segments.
  PartitionCluster cluster(options);
  cluster.WaitForLeader();
  RunWriting(cluster, 2000);
  for (raft::NodeId id = 1; id <= 3; ++id)
    cluster.node(id).host().membership().SetWanted({1, 2, 3, 4}, 2);
  REQUIRE(cluster.RunUntil([&] { return SnapshotsSent(cluster) == 1; }));
  cluster.node(4).Crash();
  PartitionNode& leader = cluster.WaitForLeader();
  uint64_t longest = 0;
  for (int i = 0; i < 100; ++i) {
    RunWriting(cluster, 300);
    longest = std::max(longest, leader.host().checkpoints().log_bytes_since());
  }
  CHECK(longest > 50'000);
  CHECK(longest < 400'000);  // The limit is checked once a second.
  CHECK(leader.host().checkpoints().log_bytes_since() < 20'000);
}

TEST_CASE("log holds: a large partition keeps the log for an absent member while that is cheaper") {
  for (const auto& [absent_ms, snapshots] : {std::pair(3000U, 0U), std::pair(60'000U, 1U)}) {
    PartitionCluster cluster({.seed = 7,
                              .checkpoint_log_bytes = 8000,
                              .kept_log_bytes = 1000,
                              .held_log_bytes_max = 4 << 20,
                              .window_bytes_max = 1000});
    PartitionNode& leader = cluster.WaitForLeader();
    for (int i = 0; i < 30; ++i) {
      leader.Submit({"set", "page" + std::to_string(i), std::string(10'000, 'x')},
                    [](const std::string&) {});
    }
    RunWriting(cluster, 2000);
    const size_t before = SnapshotsSent(cluster);
    PartitionNode& follower = cluster.node(&leader == &cluster.node(1) ? 2 : 1);
    follower.Crash();
    RunWriting(cluster, absent_ms);
    follower.Start();
    RunWriting(cluster, 10'000);
    CHECK(SnapshotsSent(cluster) - before == snapshots);
    CHECK(leader.host().checkpoints().log_bytes_since() < 20'000);
  }
}
