// Groups whose members change while they work: production's hosts, logs and checkpoints.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "server/partition/replica/group_membership.h"
#include "tests/simulation/partition_cluster.h"

namespace {

using sim::PartitionCluster;
using sim::PartitionNode;
using Ids = std::vector<raft::NodeId>;

bool Has(const Ids& ids, raft::NodeId id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

// A group with wanted members, and a client that counts its replies.
class Group {
 public:
  explicit Group(const PartitionCluster::Options& options) : cluster_(options) {
    for (raft::NodeId id = 1; id <= options.founders; ++id) wanted_.push_back(id);
  }

  PartitionCluster& cluster() { return cluster_; }
  const Ids& wanted() const { return wanted_; }
  void Want(Ids voters) {
    wanted_ = std::move(voters);
    ++revision_;
    for (raft::NodeId id = 1; id <= cluster_.size(); ++id) Tell(id);
  }
  void Tell(raft::NodeId id) {
    if (cluster_.node(id).running())
      cluster_.node(id).host().membership().SetWanted(wanted_, revision_);
  }
  void Restart(raft::NodeId id) {
    if (!cluster_.node(id).running()) cluster_.node(id).Start();
    Tell(id);
  }

  bool Settled() {
    PartitionNode* leader = cluster_.Leader();
    return leader != nullptr && Has(wanted_, leader->id()) &&
           leader->host().membership().settled_revision() == revision_;
  }

  void Run(uint64_t ms) {
    for (const uint64_t until = cluster_.now_ms() + ms; cluster_.now_ms() < until;) {
      if (cluster_.random().Percent(25)) Push();
      cluster_.Step();
      Look();
    }
  }
  bool RunUntilSettled(uint64_t ms_max = 20'000) {
    for (uint64_t ms = 0; ms < ms_max && !Settled(); ms += 20) Run(20);
    return Settled();
  }

  // Every wanted replica must hold each acknowledged write once, and no refused write.
  void CheckAtTheEnd() {
    std::string list;
    for (int tries = 0; tries < 20 && !list.starts_with('*'); ++tries) {
      list = cluster_.Ask(cluster_.WaitForLeader(), {"lrange", "list", "0", "-1"});
    }
    REQUIRE(list.starts_with('*'));
    for (uint64_t id = 1; id <= pushed_; ++id) {
      CAPTURE(id);
      const std::string element = "\r\npush" + std::to_string(id) + "\r\n";
      const size_t found = list.find(element);
      const bool once = found != std::string::npos;
      if (acknowledged_.contains(id)) REQUIRE(once);
      if (refused_.contains(id)) REQUIRE_FALSE(once);
      if (once) REQUIRE(list.find(element, found + 1) == std::string::npos);
    }
  }
  size_t acknowledged() const { return acknowledged_.size(); }

  bool check_strength = false;  // Without crashes, a change must not weaken the group.
  size_t changes = 0;           // Counts changes of the voters.

 private:
  void Push() {
    raft::NodeId id = cluster_.random().Between(1, cluster_.size());
    const PartitionNode* leader = cluster_.Leader();
    if (leader != nullptr && cluster_.random().Percent(80)) id = leader->id();
    if (!cluster_.node(id).running() || !cluster_.node(id).partition().started()) return;
    const uint64_t push = ++pushed_;
    cluster_.node(id).Submit(
        {"rpush", "list", "push" + std::to_string(push)}, [this, push](const std::string& reply) {
          if (reply.starts_with(':')) acknowledged_.insert(push);
          const bool refused = reply.starts_with("-TRYAGAIN") || reply.starts_with("-MOVED") ||
                               reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-LOADING");
          if (refused) refused_.insert(push);
        });
  }

  // Checks the invariants of membership changes.
  void Look() {
    PartitionNode* leader = cluster_.Leader();
    if (leader == nullptr) return;
    const raft::Core& core = leader->partition().state().core();
    const Ids& voters = core.configuration().voters;
    if (core.term() == term_ && voters == voters_) return;
    const bool changed = !voters_.empty() && voters != voters_;
    term_ = core.term();
    voters_ = voters;
    if (!changed) return;
    ++changes;
    CAPTURE(leader->id());
    CHECK(Has(voters, leader->id()));  // A leader hands over before it is removed.
    if (!check_strength) return;
    size_t able = 0;
    for (const raft::NodeId id : voters) {
      const PartitionNode& node = cluster_.node(id);
      able += node.running() &&
              cluster_.node(id).partition().state().core().last().index + 300 >= core.commit();
    }
    CHECK(able > voters.size() / 2);
  }

  PartitionCluster cluster_;
  Ids wanted_;
  uint64_t revision_ = 1;
  uint64_t pushed_ = 0;
  std::set<uint64_t> acknowledged_;
  std::set<uint64_t> refused_;
  raft::Term term_ = 0;
  Ids voters_;
};

}  // namespace

TEST_CASE("members: a replica that is gone is replaced while writes go on") {
  Group group({.seed = 1, .nodes = 4, .founders = 3});
  group.cluster().node(4).Crash();  // It starts once it is wanted.
  const raft::NodeId gone = group.cluster().FollowerOf(group.cluster().WaitForLeader()).id();
  group.Run(1000);
  group.cluster().node(gone).Crash();
  Ids wanted = {4};
  for (raft::NodeId id = 1; id <= 3; ++id) {
    if (id != gone) wanted.push_back(id);
  }
  group.Want(wanted);
  group.Run(1000);
  CHECK_FALSE(group.Settled());  // The one that is wanted is not there yet.
  REQUIRE(group.cluster().Leader() != nullptr);
  CHECK(group.cluster().Leader()->partition().state().core().configuration().IsVoter(gone));
  group.Restart(4);
  REQUIRE(group.RunUntilSettled());
  CHECK(group.changes >= 1);
  // The new member now votes, and forms a majority with one other member.
  const raft::NodeId leader = group.cluster().Leader()->id();
  group.cluster().node(leader == wanted[1] ? wanted[2] : wanted[1]).Crash();
  group.Run(2000);
  group.CheckAtTheEnd();
  CHECK(group.acknowledged() > 50);
}

TEST_CASE("members: a leader that is to go hands over, and its group has a leader all the time") {
  size_t founders = 3;
  SUBCASE("it has followers") {}
  SUBCASE("it is the only replica") { founders = 1; }
  Group group({.seed = 2, .nodes = 4, .founders = founders});
  const raft::NodeId leader = group.cluster().WaitForLeader().id();
  group.check_strength = true;
  group.Run(500);
  Ids wanted = {4};
  for (raft::NodeId id = 1; id <= founders; ++id) {
    if (id != leader) wanted.push_back(id);
  }
  group.Want(wanted);
  uint64_t without_ms = 0;
  for (uint64_t ms = 0; ms < 10'000 && !group.Settled(); ms += 10) {
    group.Run(10);
    if (group.cluster().Leader() == nullptr) without_ms += 10;
  }
  REQUIRE(group.Settled());
  CHECK(without_ms < 300);  // Less than an election timeout.
  CHECK(group.cluster().Leader()->id() != leader);
  group.CheckAtTheEnd();
}

TEST_CASE("members: a leader that is to go waits a limited time for a successor that is behind") {
  Group group({.seed = 2, .nodes = 2, .founders = 1});
  auto& membership = group.cluster().WaitForLeader().host().membership();
  membership.SetDepartures({.stopping = {}, .disconnected = {}, .behind = {2}});
  group.Want({2});
  group.Run(3000);
  CHECK(group.cluster().Leader()->id() == 1);
  SUBCASE("it catches up") { membership.SetDepartures({}); }
  SUBCASE("it stays behind, while other partitions change the registry") {
    group.Want({2});
    group.Run(1900);
    CHECK(group.cluster().Leader()->id() == 1);
  }
  SUBCASE("the move is taken back, and a later one waits again") {
    group.Want({1});
    group.Run(3000);
    group.Want({2});
    group.Run(4900);
    CHECK(group.cluster().Leader()->id() == 1);
  }
  CHECK(group.RunUntilSettled(1000));
  group.CheckAtTheEnd();
}

TEST_CASE("members: one replica becomes three, and three become one") {
  Group group({.seed = 3, .nodes = 3, .founders = 1});
  group.check_strength = true;
  group.cluster().WaitForLeader();
  group.Want({1, 2, 3});
  REQUIRE(group.RunUntilSettled());
  group.Want({3});
  REQUIRE(group.RunUntilSettled());
  CHECK(group.cluster().Leader()->id() == 3);
  group.CheckAtTheEnd();
}

TEST_CASE("members: who cannot be reached is not made a voter, and the others can be") {
  Group group({.seed = 4, .nodes = 5, .founders = 3});
  group.check_strength = true;
  const raft::NodeId leader = group.cluster().WaitForLeader().id();
  group.cluster().Isolate(5);
  Ids wanted = {leader, 4, 5};
  group.Want(wanted);
  group.Run(3000);
  const auto& configuration =
      group.cluster().WaitForLeader().partition().state().core().configuration();
  CHECK_FALSE(group.Settled());
  CHECK(configuration.IsVoter(4));
  CHECK_FALSE(configuration.IsVoter(5));
  CHECK(configuration.voters.size() == 3);
  group.cluster().Heal();
  REQUIRE(group.RunUntilSettled());
  group.CheckAtTheEnd();
}

TEST_CASE("members: replaced again and again amid crashes, nothing acknowledged is lost") {
  for (const uint64_t seed : sim::Seeds(8)) {
    CAPTURE(seed);
    Group group({.seed = seed,
                 .nodes = 9,
                 .founders = 3,
                 .faults = {.drop_percent = 5,
                            .duplicate_percent = 5,
                            .delay_min_ms = 1,
                            .delay_max_ms = 20},
                 .checkpoint_log_bytes = 2000});
    sim::Random& random = group.cluster().random();
    raft::NodeId next = 4;  // Ids are never reused, since replaced members are wiped.
    std::set<raft::NodeId> wiped;
    Ids before = group.wanted();
    while (next <= group.cluster().size()) {
      if (group.Settled()) {
        for (const raft::NodeId id : before) {
          if (Has(group.wanted(), id) || wiped.contains(id)) continue;
          if (group.cluster().node(id).running()) group.cluster().node(id).Crash();
          wiped.insert(id);
        }
        before = group.wanted();
        Ids wanted = before;
        wanted[random.Below(wanted.size())] = next++;
        group.Want(wanted);
      }
      const raft::NodeId victim = random.Between(1, group.cluster().size());
      if (!wiped.contains(victim) && random.Percent(30) && group.cluster().node(victim).running()) {
        group.cluster().node(victim).Crash();
      }
      group.Run(random.Below(700));
      for (raft::NodeId id = 1; id <= group.cluster().size(); ++id) {
        if (!wiped.contains(id) && random.Percent(80)) group.Restart(id);
      }
    }
    for (raft::NodeId id = 1; id <= group.cluster().size(); ++id) {
      if (!wiped.contains(id)) group.Restart(id);
    }
    REQUIRE(group.RunUntilSettled(60'000));
    CHECK(group.changes >= 6);
    group.CheckAtTheEnd();
    CHECK(group.acknowledged() > 100);
  }
}

TEST_CASE(
    "members: a replica that is born again goes on alone with all it has, and others join it") {
  Group group({.seed = 5, .nodes = 5, .founders = 3});
  group.cluster().WaitForLeader();
  group.Run(500);
  group.Want({1, 2, 4});  // Its log now names former members.
  REQUIRE(group.RunUntilSettled());
  group.Run(500);
  group.Want({1});
  for (raft::NodeId id = 2; id <= 5; ++id) group.cluster().node(id).Crash();
  group.cluster().node(1).Crash();
  for (int crash = 0; crash < 3; ++crash) {  // Re-creation is requested until it completes.
    group.cluster().node(1).Start(/*recreate=*/true);
    group.Run(10 + 40 * static_cast<uint64_t>(crash));
    group.cluster().node(1).Crash();
  }
  group.cluster().node(1).Start(/*recreate=*/true);
  REQUIRE(group.cluster().RunUntil([&] { return group.cluster().node(1).recreated; }));
  CHECK(group.cluster().WaitForLeader().id() == 1);
  group.Run(300);
  group.cluster().node(1).Crash();
  group.Restart(1);
  REQUIRE(group.RunUntilSettled());
  group.CheckAtTheEnd();
  group.cluster().node(5).Start();
  group.Want({1, 5});
  REQUIRE(group.RunUntilSettled());
  group.CheckAtTheEnd();
  CHECK(group.acknowledged() > 100);
}

TEST_CASE("members: a replica that is born again takes nobody in before that is on its disk") {
  sim::PartitionCluster cluster({.seed = 5, .nodes = 5, .founders = 3});
  REQUIRE(cluster.Ask(cluster.WaitForLeader(), {"SET", "x", "1"}) == "+OK\r\n");
  cluster.Run(300);
  for (raft::NodeId id = 1; id <= 5; ++id) cluster.node(id).Crash();
  cluster.node(1).Start(/*recreate=*/true);
  REQUIRE(cluster.RunUntil([&] { return cluster.node(1).serving(); }));
  cluster.node(1).executor_stalls = true;  // Its checkpoint is not made.
  for (const raft::NodeId id : {4, 5}) cluster.node(id).Start();
  for (const raft::NodeId id : {1, 4, 5})
    cluster.node(id).host().membership().SetWanted({1, 4, 5}, 2);
  cluster.Run(5000);
  CHECK(cluster.node(1).host().membership().alone());
  CHECK(cluster.node(1).host().membership().settled_revision() == 0);
  // A restart repeats the re-creation, and no other member could lead at the same time.
  cluster.node(1).Crash();
  cluster.node(1).executor_stalls = false;
  cluster.node(1).Start(/*recreate=*/true);
  cluster.node(1).host().membership().SetWanted({1, 4, 5}, 2);
  CHECK(cluster.RunUntil(
      [&] { return cluster.node(1).host().membership().settled_revision() == 2; }));
}

TEST_CASE("members: what a client was told is not executed does not happen later") {
  sim::PartitionCluster cluster({.seed = 6, .nodes = 3});
  sim::PartitionNode& old = cluster.WaitForLeader();
  REQUIRE(cluster.Ask(old, {"SET", "counter", "0"}) == "+OK\r\n");
  cluster.Run(300);
  cluster.Isolate(old.id());
  std::string answer;
  old.Submit({"INCR", "counter"}, [&](std::string reply) { answer = std::move(reply); });
  cluster.Run(40);  // On its own disk, and nowhere else.
  sim::PartitionNode* next = nullptr;
  REQUIRE(cluster.RunUntil([&] {
    for (raft::NodeId id = 1; id <= 3; ++id) {
      sim::PartitionNode& node = cluster.node(id);
      if (id != old.id() && node.partition().state().IsLeader()) next = &node;
    }
    return next != nullptr;
  }));
  // Its first entry leaves while its own write is under way, and reaches the old leader alone.
  next->disk_stalls = true;
  cluster.network().Heal();
  cluster.Isolate(6 - old.id() - next->id());
  cluster.RunUntil([&] { return !answer.empty(); }, 1000);
  old.Crash();
  next->Crash();
  cluster.network().Heal();
  old.Start();
  const std::string read = cluster.Ask(cluster.WaitForLeader(), {"GET", "counter"});
  if (answer.starts_with("-TRYAGAIN")) CHECK(read == "$1\r\n0\r\n");
}
