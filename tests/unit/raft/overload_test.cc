// Under overload, memory stays bounded, and leaders step down only when that helps.
#include <doctest/doctest.h>

#include <string>

#include "tests/simulation/raft_cluster.h"

namespace {

using raft::NodeId;
using sim::RaftCluster;

constexpr size_t kKiB = 1 << 10;

// Bounds in proportion to those of production, for entries of 1 KiB.
raft::Core::Options SmallBounds() {
  raft::Core::Options options;
  options.append_bytes_max = 8 * kKiB;
  options.inflight_bytes_max = 32 * kKiB;
  options.uncommitted_bytes_max = 256 * kKiB;
  options.window_bytes_max = 128 * kKiB;
  return options;
}

std::string Value(int i) { return std::to_string(i) + std::string(kKiB, 'x'); }

NodeId WaitForLeader(RaftCluster& cluster) {
  REQUIRE(cluster.RunUntil([&] { return cluster.Leader() != nullptr; }, 10'000));
  return cluster.Leader()->id();
}

}  // namespace

TEST_CASE("raft: while a majority is slow, writes are refused and memory stays where it is") {
  for (const uint64_t seed : sim::Seeds(2)) {
    CAPTURE(seed);
    RaftCluster cluster({.seed = seed,
                         .members = {{1, 2, 3}, {}, {}},
                         .sync_ms_max = 400,  // On all nodes.
                         .core = SmallBounds()});
    const NodeId leader = WaitForLeader(cluster);
    const raft::Core& core = cluster.node(leader).replica().core();
    size_t refused = 0;
    size_t proposed = 0;
    for (int i = 0; i < 5'000; ++i) {
      ++(cluster.Propose(Value(i)) ? proposed : refused);
      if (i % 4 == 0) cluster.Run(2);
      // The limits for uncommitted entries and for slow followers, each exceeded by at most one
      // entry.
      REQUIRE(core.log().window_bytes() <= (256 + 128 + 4) * kKiB);
      for (const NodeId to : {1, 2, 3}) {
        REQUIRE(cluster.network().FlyingBytes(leader, to) <= (32 + 8 + 4) * kKiB);
      }
    }
    CHECK(refused > 0);
    CHECK(proposed > 256);  // Reached the limit for uncommitted entries.
    // Proposals are accepted again once the backlog shrinks.
    REQUIRE(cluster.RunUntil([&] { return cluster.Propose("after"); }, 20'000));
    REQUIRE(cluster.RunUntil([&] { return cluster.IsAcknowledged("after"); }, 20'000));
  }
}

TEST_CASE("raft: a follower on a slow network is sent no more than its window, and catches up") {
  for (const uint64_t seed : sim::Seeds(2)) {
    CAPTURE(seed);
    RaftCluster cluster({.seed = seed, .members = {{1, 2, 3}, {}, {}}, .core = SmallBounds()});
    const NodeId leader = WaitForLeader(cluster);
    const NodeId slow = leader % 3 + 1;
    cluster.Pause(slow, 3'000);
    for (int i = 0; i < 1'000; ++i) {
      cluster.Propose(Value(i));
      cluster.Run(2);
      REQUIRE(cluster.network().FlyingBytes(leader, slow) <= (32 + 8 + 4) * kKiB);
      // Entries that only the slow follower lacks are reread from disk instead of kept in memory.
      REQUIRE(cluster.node(leader).replica().core().log().window_bytes() <= (256 + 128 + 4) * kKiB);
    }
    REQUIRE(cluster.RunUntil([&] { return cluster.Converged(); }, 10'000));
    CHECK(cluster.Leader()->id() == leader);
  }
}

TEST_CASE("raft: a slow state machine interrupts its backlog, also within one read of the log") {
  RaftCluster cluster({.seed = 1, .members = {{1, 2, 3}, {}, {}}});
  sim::RaftNode& slow = cluster.node(WaitForLeader(cluster) % 3 + 1);
  for (int i = 0; i < 100; ++i) REQUIRE(cluster.Propose(Value(i)));
  REQUIRE(cluster.RunUntil([&] { return cluster.Converged(); }, 10'000));
  cluster.Run(1000);
  cluster.Crash(slow.id());
  slow.ApplyOneEntryAtATime();
  cluster.Start(slow.id());
  REQUIRE(cluster.RunUntil([&] { return !slow.state().empty(); }, 10'000));
  REQUIRE(slow.replica().HasMoreToApply());
  for (size_t applied = slow.state().size(); applied < 100; ++applied) {
    slow.Flush();
    REQUIRE(slow.state().size() == applied + 1);
  }
  CHECK_FALSE(slow.replica().HasMoreToApply());
}

TEST_CASE("raft: a follower that is far behind has little in flight, and gains on the writes") {
  raft::Core::Options options;
  options.append_bytes_max = options.catch_up_bytes_max = 2 * kKiB;
  RaftCluster cluster({.seed = 1, .members = {{1, 2, 3}, {}, {}}, .core = options});
  const NodeId leader = WaitForLeader(cluster);
  const NodeId behind = leader % 3 + 1;
  const raft::Core& core = cluster.node(leader).replica().core();
  cluster.Crash(behind);
  int written = 0;
  for (; written < 300; ++written) {
    cluster.Propose(Value(written));
    cluster.Run(10);
  }
  cluster.Start(behind);
  for (; written < 3'000 && !core.IsCaughtUp(behind, 16); ++written) {
    cluster.Propose(Value(written));
    cluster.Run(10);
    REQUIRE(cluster.network().FlyingBytes(leader, behind) <= 16 * kKiB);
  }
  CHECK(core.IsCaughtUp(behind, 16));
}

TEST_CASE("raft: a follower that needs a snapshot gets one while writes go on") {
  for (const uint64_t seed : sim::Seeds(2)) {
    CAPTURE(seed);
    RaftCluster cluster({.seed = seed, .members = {{1, 2, 3}, {}, {}}, .core = SmallBounds()});
    const NodeId leader = WaitForLeader(cluster);
    const NodeId behind = leader % 3 + 1;
    cluster.Crash(behind);
    for (int i = 0; i < 200; ++i) {
      cluster.Propose(Value(i));
      cluster.Run(2);
    }
    for (const NodeId id : {1, 2, 3}) {
      if (id != behind) cluster.node(id).Checkpoint();
    }
    cluster.Start(behind);
    const raft::Index before = cluster.node(leader).checkpoint().last.index;
    bool caught_up = false;
    for (int i = 200; i < 2'000 && !caught_up; ++i) {
      cluster.Propose(Value(i));
      cluster.Run(4);
      caught_up = cluster.node(leader).replica().core().IsCaughtUp(behind, 16);
    }
    CHECK(caught_up);
    CHECK(cluster.node(behind).checkpoint().last.index >= before);
  }
}

// An MTU black hole: small heartbeats arrive, large appends do not.
TEST_CASE("raft: a leader whose appends vanish in a black hole makes way") {
  for (const uint64_t seed : sim::Seeds(20)) {
    CAPTURE(seed);
    RaftCluster cluster({.seed = seed, .members = {{1, 2, 3}, {}, {}}});
    const NodeId leader = WaitForLeader(cluster);
    cluster.Run(200);
    cluster.network().LimitSize(leader, 200);
    REQUIRE(cluster.Propose(Value(0)));
    const uint64_t begin_ms = cluster.now_ms();
    REQUIRE(cluster.RunUntil(
        [&] { return cluster.Leader() != nullptr && cluster.Leader()->id() != leader; }, 6'000));
    CHECK(cluster.now_ms() - begin_ms >= 2'000);  // Not at the first loss.
    REQUIRE(cluster.Propose(Value(1)));
    REQUIRE(cluster.RunUntil([&] { return cluster.IsAcknowledged(Value(1)); }, 1'000));
  }
}

TEST_CASE("raft: followers whose disks are slow are not taken for cut off") {
  RaftCluster cluster({.seed = 1, .members = {{1, 2, 3}, {}, {}}, .sync_ms_max = 4'000});
  REQUIRE(cluster.RunUntil([&] { return cluster.Leader() != nullptr; }, 60'000));
  const raft::Term term = cluster.Leader()->replica().core().term();
  for (int i = 0; i < 500; ++i) {
    cluster.Propose(Value(i));
    cluster.Run(100);
  }
  REQUIRE(cluster.Leader() != nullptr);
  CHECK(cluster.Leader()->replica().core().term() == term);
}

// A container's CPU quota lets each node run for only a few milliseconds in every hundred.
TEST_CASE("raft: nodes that are throttled for 100 ms at a time hold no elections") {
  for (const uint64_t seed : sim::Seeds(10)) {
    CAPTURE(seed);
    RaftCluster cluster({.seed = seed, .members = {{1, 2, 3}, {}, {}}});
    WaitForLeader(cluster);
    cluster.Run(200);
    const raft::Term term = cluster.Leader()->replica().core().term();
    for (int i = 0; i < 300; ++i) {
      for (const NodeId id : {1, 2, 3}) {
        if (cluster.random().Percent(60)) cluster.Pause(id, 60 + cluster.random().Below(60));
      }
      cluster.ProposeAnywhere("v" + std::to_string(i));
      cluster.Run(110);
    }
    for (const NodeId id : {1, 2, 3}) CHECK(cluster.node(id).replica().core().term() == term);
  }
}
