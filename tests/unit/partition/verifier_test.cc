#include "server/partition/replica/verifier.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "discovery/slots.h"
#include "tests/simulation/partition_cluster.h"
#include "tests/simulation/random.h"

namespace {

using server::DigestMarker;
using server::DigestReport;
using server::Verification;
using server::Verifier;
using sim::PartitionCluster;
using sim::PartitionNode;
using State = Verification::Replica::State;

DigestMarker MarkerOf(PartitionCluster& cluster, const PartitionNode& leader) {
  return {.id = cluster.random().Next(),
          .asker = leader.id(),
          .first_slot = 0,
          .last_slot = discovery::kSlots - 1,
          .ranges = 64};
}

// One pass, while `work` is called in every step.
Verification Pass(
    PartitionCluster& cluster, const std::function<void()>& work = [] {}) {
  PartitionNode& leader = cluster.WaitForLeader();
  auto outcome = std::make_shared<std::optional<Verification>>();
  leader.host().verifier().Start(MarkerOf(cluster, leader),
                                 [outcome](const Verification& ended) { *outcome = ended; });
  REQUIRE(cluster.RunUntil(
      [&] {
        work();
        return outcome->has_value();
      },
      60'000));
  return **outcome;
}

void Fill(PartitionCluster& cluster, int keys) {
  for (int i = 0; i < keys; ++i) {
    cluster.WaitForLeader().Submit({"set", "key:" + std::to_string(i), "v"},
                                   [](const std::string&) {});
  }
  cluster.Ask(cluster.WaitForLeader(), {"set", "last", "v"});
}

// Writes to both scanned and unscanned keys.
void WriteSomething(PartitionCluster& cluster) {
  PartitionNode* leader = cluster.Leader();
  if (leader == nullptr) return;
  const std::string key = "key:" + std::to_string(cluster.random().Below(900));
  const sim::Words choices[] = {{"set", key, std::to_string(cluster.random().Below(100))},
                                {"del", key},
                                {"append", key, "x"},
                                {"pexpire", key, "300000"},
                                {"sadd", "set" + key, key}};
  leader->Submit(choices[cluster.random().Below(std::size(choices))], [](const std::string&) {});
}

TEST_CASE("verify: replicas are equal at one index while writes go on") {
  for (const uint64_t seed : sim::Seeds(4)) {
    CAPTURE(seed);
    PartitionCluster cluster({.seed = seed});
    Fill(cluster, 500);
    for (int round = 0; round < 3; ++round) {
      const Verification outcome = Pass(cluster, [&] { WriteSomething(cluster); });
      CHECK(outcome.error.empty());
      CHECK(outcome.keys > 200);
      CHECK(outcome.mismatches() == 0);
      CHECK(outcome.ranges_checked() == 2 * 64);
      REQUIRE(outcome.replicas.size() == 2);
      for (const Verification::Replica& replica : outcome.replicas) {
        CHECK(replica.state == State::kEqual);
      }
    }
  }
}

TEST_CASE("verify: one changed value on one replica is found, with the node and the range") {
  for (const uint64_t seed : sim::Seeds(4)) {
    CAPTURE(seed);
    PartitionCluster cluster({.seed = seed});
    Fill(cluster, 300);
    REQUIRE(cluster.RunUntil([&] { return cluster.Converged(); }));
    PartitionNode& leader = cluster.WaitForLeader();
    PartitionNode& damaged = cluster.FollowerOf(leader);
    storage::Keyspace& keyspace = damaged.partition().keyspace();
    keyspace.database(0).PutString(keyspace.Hash("key:7"), "w");
    const Verification outcome = Pass(cluster);
    const uint16_t slot = discovery::SlotOf("key:7");
    CHECK(outcome.error.empty());
    CHECK(outcome.mismatches() == 1);
    for (const Verification::Replica& replica : outcome.replicas) {
      CAPTURE(replica.node);
      CHECK((replica.state == State::kDiffers) == (replica.node == damaged.id()));
      for (const uint32_t range : replica.differing) {
        CHECK(outcome.marker.FirstSlotOf(range) <= slot);
        const bool in_range = range == 63 || outcome.marker.FirstSlotOf(range + 1) > slot;
        CHECK(in_range);
      }
    }
  }
}

TEST_CASE("verify: a replica that does not answer is named, not called equal") {
  PartitionCluster cluster({.seed = 5});
  Fill(cluster, 20);
  const raft::NodeId away = cluster.FollowerOf(cluster.WaitForLeader()).id();
  cluster.node(away).Crash();
  const Verification outcome = Pass(cluster);
  CHECK(outcome.error.empty());
  CHECK(outcome.ranges_checked() == 64);
  for (const Verification::Replica& replica : outcome.replicas) {
    CHECK(replica.state == (replica.node == away ? State::kSilent : State::kEqual));
  }
}

TEST_CASE("verify: a leader that is deposed meanwhile compares nothing") {
  PartitionCluster cluster({.seed = 6});
  Fill(cluster, 20);
  const raft::NodeId old_leader = cluster.WaitForLeader().id();
  cluster.Isolate(old_leader);
  std::optional<Verification> outcome;
  cluster.node(old_leader)
      .host()
      .verifier()
      .Start(MarkerOf(cluster, cluster.node(old_leader)),
             [&outcome](const Verification& ended) { outcome = ended; });
  REQUIRE(cluster.RunUntil([&] { return outcome.has_value(); }));
  CHECK(outcome->error == "leadership moved meanwhile");
  cluster.Heal();
  REQUIRE(cluster.RunUntil([&] { return cluster.Converged(); }));
  CHECK(Pass(cluster).mismatches() == 0);
}

TEST_CASE("verify: what is flushed under a pass is compared, or the pass says that it was lost") {
  for (const int keys : {100, 5000}) {
    CAPTURE(keys);
    PartitionCluster cluster({.seed = 7});
    Fill(cluster, keys);
    REQUIRE(cluster.RunUntil([&] { return cluster.Converged(); }));
    bool flushed = false;
    const Verification outcome = Pass(cluster, [&] {
      if (std::exchange(flushed, true)) return;
      cluster.WaitForLeader().Submit({"flushall"}, [](const std::string&) {});
    });
    CHECK(outcome.mismatches() == 0);
    CHECK(outcome.error == (keys == 100
                                ? ""
                                : "too much was flushed meanwhile, a value on disk is damaged, or "
                                  "a node lacks the memory for a long element"));
    if (keys == 100) CHECK(outcome.keys == 101);
  }
}

TEST_CASE("verify: one pass of a partition at a time, and only where it is led") {
  PartitionCluster cluster({.seed = 8});
  PartitionNode& leader = cluster.WaitForLeader();
  const auto error_of = [&](PartitionNode& node) {
    std::string error = "(none)";
    node.host().verifier().Start(MarkerOf(cluster, node),
                                 [&error](const Verification& outcome) { error = outcome.error; });
    return error;
  };
  CHECK(error_of(cluster.FollowerOf(leader)) == "this node does not lead the partition now");
  leader.host().verifier().Start(MarkerOf(cluster, leader), [](const Verification&) {});
  CHECK(error_of(leader) == "a pass is under way");
}

TEST_CASE("verify: who waits for a pass is told when the replica is closed") {
  PartitionCluster cluster({.seed = 10});
  PartitionNode& leader = cluster.WaitForLeader();
  std::string error;
  leader.host().verifier().Start(MarkerOf(cluster, leader),
                                 [&error](const Verification& outcome) { error = outcome.error; });
  CHECK(error.empty());
  (void)leader.host().Close();
  CHECK(error == "the replica was closed meanwhile");
  CHECK(!leader.host().verifier().running());
}

TEST_CASE("verify: a marker in the log is replayed after a restart, and harms nobody") {
  PartitionCluster cluster({.seed = 9});
  Fill(cluster, 50);
  for (int i = 0; i < 3; ++i) CHECK(Pass(cluster).mismatches() == 0);
  for (raft::NodeId id = 1; id <= 3; ++id) cluster.node(id).Crash();
  for (raft::NodeId id = 1; id <= 3; ++id) cluster.node(id).Start();
  REQUIRE(cluster.RunUntil([&] { return cluster.Converged(); }));
  CHECK(Pass(cluster).ranges_checked() == 2 * 64);
}

TEST_CASE("digest marker: comes back as it was written, and nothing else does") {
  const DigestMarker marker = {
      .id = ~uint64_t{0}, .asker = 3, .first_slot = 100, .last_slot = 355, .ranges = 7};
  const std::vector<std::string> words = marker.Encode();
  std::vector<std::string_view> args(words.begin(), words.end());
  CHECK(DigestMarker::Decode(args) == marker);
  for (size_t i = 0; i < args.size(); ++i) {
    CAPTURE(i);
    for (const std::string_view wrong : {"", "x", "-1", "99999999999999999999999"}) {
      std::vector<std::string_view> changed = args;
      changed[i] = wrong;
      CHECK(!DigestMarker::Decode(changed));
    }
  }
  for (const std::string_view ranges : {"0", "257", "300"}) {
    args[5] = ranges;
    CHECK(!DigestMarker::Decode(args));
  }
  args.pop_back();
  CHECK(!DigestMarker::Decode(args));
}

TEST_CASE("digest marker: ranges share the slots out, in order and without a hole") {
  for (const uint32_t ranges : {1u, 7u, 64u, 256u}) {
    const DigestMarker marker = {.first_slot = 1000, .last_slot = 2023, .ranges = ranges};
    CHECK(marker.FirstSlotOf(0) == 1000);
    std::vector<size_t> seen(ranges);
    for (int i = 0; i < 20'000; ++i) {
      const std::string key = std::to_string(i);
      const uint16_t slot = discovery::SlotOf(key);
      if (slot < 1000 || slot > 2023) continue;
      const size_t range = marker.RangeOf(key);
      REQUIRE(range < ranges);
      REQUIRE(marker.FirstSlotOf(range) <= slot);
      REQUIRE((range + 1 == ranges || marker.FirstSlotOf(range + 1) > slot));
      ++seen[range];
    }
    for (const size_t keys : seen) CHECK(keys > 0);
  }
}

TEST_CASE("digest report: comes back as it was sent, and what is malformed does not") {
  DigestReport report = {.id = 7, .at = {.term = 3, .index = 9}, .lost = false, .ranges = {}};
  for (uint64_t i = 1; i <= 5; ++i) report.ranges.push_back({.low = i, .high = ~i, .keys = i * i});
  const std::string bytes = report.Encode();
  CHECK(DigestReport::Decode(bytes) == report);
  for (size_t size = 0; size < bytes.size(); ++size) {
    CHECK(!DigestReport::Decode(std::string_view(bytes).substr(0, size)));
  }
  CHECK(!DigestReport::Decode(bytes + "x"));
  const DigestReport lost = {.id = 7, .at = {.term = 3, .index = 9}, .lost = true, .ranges = {}};
  CHECK(DigestReport::Decode(lost.Encode()) == lost);
  report.ranges.resize(257);
  CHECK(!DigestReport::Decode(report.Encode()));
}

}  // namespace
