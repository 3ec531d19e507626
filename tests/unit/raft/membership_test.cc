// Membership changes, driven step by step as the core's owner would, with a crash at each step.
#include <doctest/doctest.h>

#include <string>

#include "tests/simulation/raft_cluster.h"

namespace {

using raft::Configuration;
using raft::NodeId;
using sim::RaftCluster;

enum class Victim { kNobody, kNew, kLeader, kFollower };

// Replaces node 3 with the empty node 4, which joins as a learner and is promoted once it has
// caught up.
class Replacement {
 public:
  explicit Replacement(RaftCluster& cluster) : cluster_(cluster) {}

  // Takes the next step if possible. Returns true once the replacement is complete.
  bool Advance() {
    sim::RaftNode* leader = cluster_.Leader();
    if (leader == nullptr) return false;
    const raft::Core& core = leader->replica().core();
    const Configuration& now = core.configuration();
    if (core.ConfigurationChanging()) return false;
    if (now == kTarget) return true;
    if (!now.IsMember(4)) {
      learns_ = leader->replica().ProposeConfiguration({{1, 2, 3}, {}, {4}}) || learns_;
    } else if (now.IsLearner(4) && core.IsCaughtUp(4, /*entries_max=*/4)) {
      votes_ = leader->replica().ProposeConfiguration(kTarget) || votes_;
    }
    return false;
  }
  bool learns() const { return learns_; }
  bool votes() const { return votes_; }

  const Configuration kTarget{{1, 2, 4}, {}, {}};

 private:
  RaftCluster& cluster_;
  bool learns_ = false;
  bool votes_ = false;
};

NodeId Choose(RaftCluster& cluster, Victim victim) {
  const sim::RaftNode* leader = cluster.Leader();
  if (victim == Victim::kNew) return 4;
  if (leader == nullptr) return 1;
  return victim == Victim::kLeader ? leader->id() : leader->id() % 3 + 1;
}

// The victim crashes `after_ms` after the learner or its promotion was proposed, and soon restarts.
void RunReplacement(RaftCluster& cluster, Victim victim, bool at_promotion, uint64_t after_ms) {
  Replacement replacement(cluster);
  NodeId crashed = raft::kNobody;
  uint64_t crash_at_ms = 0;
  uint64_t start_at_ms = 0;
  bool done = false;
  for (int i = 0; i < 4'000 && !done; ++i) {
    cluster.ProposeAnywhere("v" + std::to_string(i));
    done = replacement.Advance() && crashed == raft::kNobody;
    const bool begun = at_promotion ? replacement.votes() : replacement.learns();
    if (begun && crash_at_ms == 0) crash_at_ms = cluster.now_ms() + after_ms;
    const bool due = crash_at_ms != 0 && cluster.now_ms() >= crash_at_ms && start_at_ms == 0;
    if (due && victim != Victim::kNobody) {
      crashed = Choose(cluster, victim);
      cluster.Crash(crashed);
      start_at_ms = cluster.now_ms() + 300;
    }
    if (crashed != raft::kNobody && cluster.now_ms() >= start_at_ms) {
      cluster.Start(crashed);
      crashed = raft::kNobody;
    }
    cluster.Run(10);
  }
  REQUIRE(done);
  if (crashed != raft::kNobody) cluster.Start(crashed);
  // The new voter and one old voter form a majority.
  const auto all_have_it = [&] {
    const sim::RaftNode* leader = cluster.Leader();
    if (leader == nullptr) return false;
    const raft::Core& core = leader->replica().core();
    return core.IsCaughtUp(1, 0) && core.IsCaughtUp(2, 0) && core.IsCaughtUp(4, 0);
  };
  REQUIRE(cluster.RunUntil(all_have_it, 5'000));
  cluster.Crash(3);
  cluster.Crash(1);
  REQUIRE(cluster.RunUntil([&] { return cluster.Propose("with the new one"); }, 5'000));
  REQUIRE(cluster.RunUntil([&] { return cluster.IsAcknowledged("with the new one"); }, 5'000));
}

}  // namespace

TEST_CASE("raft: a node that knows nothing becomes a voter, whoever crashes on the way") {
  for (const uint64_t seed : sim::Seeds(2)) {
    CAPTURE(seed);
    for (const Victim victim :
         {Victim::kNobody, Victim::kNew, Victim::kLeader, Victim::kFollower}) {
      CAPTURE(static_cast<int>(victim));
      for (const bool at_promotion : {false, true}) {
        CAPTURE(at_promotion);
        for (const uint64_t after_ms : {0u, 4u, 10u, 20u, 40u, 80u}) {
          CAPTURE(after_ms);
          const bool snapshot = (after_ms + seed) % 4 == 0;
          RaftCluster cluster({.seed = seed * 100 + after_ms,
                               .members = {{1, 2, 3}, {}, {}},
                               .waiting = {4},
                               .faults = {.delay_min_ms = 1, .delay_max_ms = 6}});
          std::string broken;
          try {
            REQUIRE(cluster.RunUntil([&] { return cluster.Leader() != nullptr; }, 5'000));
            for (int i = 0; i < 50; ++i) {
              cluster.ProposeAnywhere("before" + std::to_string(i));
              cluster.Run(4);
            }
            if (snapshot) {  // The first entries that the new node needs have been compacted.
              for (const NodeId id : {1, 2, 3}) cluster.node(id).Checkpoint();
            }
            RunReplacement(cluster, victim, at_promotion, after_ms);
          } catch (const sim::Violation& violation) {
            broken = violation.what();
          }
          REQUIRE(broken == "");
        }
      }
    }
  }
}

TEST_CASE("raft: a member that was removed and runs on disturbs nobody") {
  for (const uint64_t seed : sim::Seeds(10)) {
    CAPTURE(seed);
    RaftCluster cluster({.seed = seed, .members = {{1, 2, 3, 4}, {}, {}}});
    REQUIRE(cluster.RunUntil([&] { return cluster.Leader() != nullptr; }, 5'000));
    const NodeId leader = cluster.Leader()->id();
    const NodeId removed = leader % 4 + 1;
    Configuration rest;
    for (NodeId id = 1; id <= 4; ++id) {
      if (id != removed) rest.voters.push_back(id);
    }
    // It never hears of its removal, and asks for votes again and again.
    cluster.network().Cut(leader, removed);
    REQUIRE(cluster.ProposeConfiguration(rest));
    REQUIRE(cluster.RunUntil(
        [&] { return cluster.node(leader).replica().core().configuration() == rest; }, 5'000));
    const raft::Term term = cluster.Leader()->replica().core().term();
    for (int i = 0; i < 100; ++i) {
      cluster.ProposeAnywhere("v" + std::to_string(i));
      cluster.Run(50);
      REQUIRE(cluster.Leader() != nullptr);
      REQUIRE(cluster.Leader()->id() == leader);
      REQUIRE(cluster.Leader()->replica().core().term() == term);
    }
    CHECK(cluster.node(removed).replica().core().role() == raft::Role::kPreCandidate);
    // A reply from the removed node must not disrupt the leader either, however high its term.
    cluster.node(leader).replica().OnMessage(removed, raft::AppendReply{.term = term + 50});
    cluster.Run(100);
    CHECK(cluster.Leader()->replica().core().term() == term);
  }
}
