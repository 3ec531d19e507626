// Followers that a majority does not need get their entries in batches.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "tests/simulation/raft_cluster.h"

namespace {

constexpr uint64_t kSpareMs = 20;  // Several round trips.

struct WithSpares {
  explicit WithSpares(uint64_t seed, std::vector<raft::NodeId> voters = {1, 2, 3})
      : cluster({.seed = seed,
                 .members = {std::move(voters), {}, {}},
                 .sync_ms_max = 1,
                 .core = {.spare_interval_ms = kSpareMs}}) {
    REQUIRE(cluster.RunUntil([&] { return cluster.Leader() != nullptr; }, 10'000));
    cluster.Run(1000);
  }

  // Returns the time until the commit.
  uint64_t Write() {
    const uint64_t began_ms = cluster.now_ms();
    const std::string value = std::to_string(++written);
    REQUIRE(cluster.Propose(value));
    REQUIRE(cluster.RunUntil([&] { return cluster.IsAcknowledged(value); }, 1000));
    return cluster.now_ms() - began_ms;
  }
  // Ends with a write that a spare follower lacks.
  void WriteUntilHeld() {
    for (int i = 0; i < 100 && (i < 10 || !core().holds_appends()); ++i) Write();
    REQUIRE(core().holds_appends());
  }
  // Returns the appends for each write.
  double CountAppends(int writes) {
    const size_t before = cluster.network().SentAppends();
    for (int i = 0; i < writes; ++i) Write();
    return static_cast<double>(cluster.network().SentAppends() - before) / writes;
  }
  const raft::Core& core() { return cluster.Leader()->replica().core(); }
  raft::NodeId Follower(bool is_spare) {
    return std::ranges::find(core().followers(), is_spare, &raft::Progress::is_spare)->id;
  }

  sim::RaftCluster cluster;
  int written = 0;
};

}  // namespace

TEST_CASE("spares: only a majority gets each entry at once, and the others soon after") {
  for (const uint64_t seed : sim::Seeds(5)) {
    CAPTURE(seed);
    WithSpares three(seed);
    CHECK(three.CountAppends(200) < 1.5);
    WithSpares five(seed, {1, 2, 3, 4, 5});
    CHECK(five.CountAppends(200) < 3);

    three.WriteUntilHeld();
    const raft::Index last = three.core().last().index;
    CHECK(three.core().replicated() < last);
    three.cluster.Run(2 * kSpareMs + 10);
    CHECK(three.core().replicated() == last);
  }
}

TEST_CASE("spares: a client that counts copies does not wait for a batch") {
  WithSpares group(1);
  group.WriteUntilHeld();
  group.cluster.Leader()->replica().HurrySpares();
  CHECK(group.CountAppends(50) >= 2);
}

TEST_CASE("spares: one takes over from a follower that fails, and only one write waits for that") {
  for (const uint64_t seed : sim::Seeds(10)) {
    CAPTURE(seed);
    WithSpares group(seed);
    group.WriteUntilHeld();
    group.cluster.Crash(group.Follower(/*is_spare=*/false));
    CHECK(group.Write() <= 2 * kSpareMs + 10);
    for (int i = 0; i < 50; ++i) CHECK(group.Write() < 10);
  }
}

TEST_CASE("spares: they stand in for a leader whose disk is slow") {
  for (const uint64_t seed : sim::Seeds(5)) {
    CAPTURE(seed);
    WithSpares group(seed);
    group.WriteUntilHeld();
    int slow = 0;
    for (int sync = 0; sync < 10; ++sync) {
      group.cluster.StallDisk(group.core().id(), 50);
      for (const uint64_t end_ms = group.cluster.now_ms() + 55; group.cluster.now_ms() < end_ms;)
        slow += group.Write() >= 10 ? 1 : 0;
    }
    CHECK(slow <= 1);
  }
}

TEST_CASE("spares: entries that wait for their batch do not count as a lag") {
  WithSpares group(1);
  group.WriteUntilHeld();
  for (int i = 0; i < 100; ++i) REQUIRE(group.cluster.Propose("many" + std::to_string(i)));
  CHECK(group.core().IsCaughtUp(group.Follower(/*is_spare=*/true), 64));
}

TEST_CASE("spares: one that campaigns first does not delay the election") {
  for (const uint64_t seed : sim::Seeds(20)) {
    CAPTURE(seed);
    WithSpares group(seed);
    group.WriteUntilHeld();
    const raft::NodeId leader = group.core().id();
    group.cluster.Crash(leader);
    for (const raft::NodeId each : {1U, 2U, 3U}) {
      if (each != leader) group.cluster.node(each).replica().Suspect(leader);
    }
    // The lease takes 500 ms, and the second rank would take another 100.
    CHECK(group.cluster.RunUntil([&] { return group.cluster.Leader() != nullptr; }, 580));
  }
}
