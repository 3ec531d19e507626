#include <doctest/doctest.h>

#include "server/partition/execution/memory/memory_wait.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/transaction_messages.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/unit/fixed_budget.h"
#include "tests/unit/partition/host_fixture.h"
#include "tests/unit/storage/compressor_steps.h"

namespace server::host_memory_test {
namespace {

using Words = std::vector<std::string>;
constexpr size_t kAmple = 100 << 20;
constexpr size_t kScarce = 3 << 20;

// A process at its limit still grants what a replica needs.
struct ProcessMemory : FixedBudget {
  using FixedBudget::FixedBudget;
  base::Grant Take(const Request& request) override {
    if (is_at_limit && request.use != base::MemoryUse::kReplica) return base::Grant::kLater;
    return FixedBudget::Take(request);
  }

  bool is_at_limit = false;
  bool closes_holes = false;
};

// Replicas with logs in memory, and a budget each.
struct Group {
  struct Member {
    ProcessMemory budget{kAmple};
    sim::MemoryStore store;
    sim::SimulatedDisk disk{1};
    std::unique_ptr<storage::SharedLog> log;
    QuietOwner owner;
    HeldExecutor executor;
    SentMessages transport;
    std::unique_ptr<PartitionHost> host;
  };

  explicit Group(size_t count, bool has_logs = true) : members(count), logged(has_logs) {
    Restart(kAmple);
  }
  ~Group() {
    for (const Member& member : members) CHECK(member.owner.lost.empty());
  }

  void Restart(size_t budget_bytes) {
    for (size_t i = 0; i < members.size(); ++i) {
      Member& member = members[i];
      member.host.reset();
      member.log.reset();
      member.budget.bytes_max = budget_bytes;
      HostOptions options{.partition = {.memory = member.budget}};
      if (logged) {
        member.log =
            storage::SharedLog::Open(
                member.disk,
                {.directory = "wal", .segment_bytes = 1 << 20, .cluster_id = "c", .node_id = "n"},
                nullptr)
                .value();
        options.recovered = member.log->TakeRecovered()[0];
      }
      options.partition.raft.id = options.partition.raft.seed = i + 1;
      for (size_t id = 1; id <= members.size(); ++id) options.initial.voters.push_back(id);
      HostEnvironment environment{member.owner, member.executor, &member.store, member.log.get(),
                                  member.transport};
      environment.closes_holes = [&member] { return member.budget.closes_holes; };
      member.host = std::make_unique<PartitionHost>(options, environment);
      member.host->SetMap(discovery::PartitionMap(1));
      member.host->partition().eviction().SetPolicy(policy, 0);
      member.host->partition().eviction().SetAllowance({.bytes_max = maxmemory});
      member.host->keyspace().set_access_clock(&clock);
      member.host->Load();
    }
    Run(15'000);
  }

  void Run(uint64_t ms) {
    for (const uint64_t end_ms = now_ms + ms; now_ms < end_ms; now_ms += 10) {
      for (Member& member : members) member.host->state().SetTime(1, now_ms);
      for (Member& member : members) Step(member);
    }
  }
  void Step(Member& member) {
    PartitionHost& host = *member.host;
    if (!is_worker_stuck) member.executor.RunAll();
    host.keyspace().ReviewLongRecords();
    host.Tick(now_ms);
    host.checkpoints().Advance(128 << 10);
    host.Flush();
    while (auto job = logged ? member.log->TakeJob(true) : nullptr) {
      job->Run();
      REQUIRE(member.log->Complete(std::move(job)));
      host.OnLogSafe(member.log->durable_sequence());
    }
    for (const auto& [to, message] : std::exchange(member.transport.sent, {}))
      members[to - 1].host->OnMessage(ReplicaIdOf(host), message);
  }

  Member& Find(bool leads) {
    const auto found = std::ranges::find(
        members, leads, [](const Member& each) { return each.host->state().IsLeader(); });
    REQUIRE((found != members.end()));
    return *found;
  }
  std::string Ask(const Words& args) {
    const std::vector<std::string_view> views(args.begin(), args.end());
    return Submit(CallOf(*FindCommand(args[0]), views, 0, 2));
  }
  std::string Submit(PartitionCall call) {
    Deferred deferred = DeferredOf(std::move(call), /*slot=*/0);
    const auto reply = std::make_shared<std::string>();
    deferred.answer = [reply](const Outcome& outcome) { *reply = outcome.reply; };
    Find(true).host->Submit(std::move(deferred));
    for (int i = 0; i < 100 && reply->empty(); ++i) Run(10);
    return *reply;
  }
  void Fill() {
    Ask({"set", "small", "1"});
    Ask({"set", "large", std::string(kScarce, 'x')});
    Run(200);
  }
  void Save() {
    for (Member& member : members) REQUIRE(member.host->checkpoints().Start());
    Run(1000);
  }

  storage::AccessClock clock;
  std::deque<Member> members;
  const bool logged;
  storage::EvictionPolicy policy;
  uint64_t maxmemory = UINT64_MAX;
  bool is_worker_stuck = false;
  uint64_t now_ms = 1;
};

TEST_CASE("shortage: a follower asks for the memory of borrowed arguments") {
  using Kind = StepRequest::Kind;
  Group group(3);
  StepRequest step{
      .id = {1, 1}, .lock_ttl_ms = 60'000, .lock = {.claim = {{"large"}, false, true}}};
  step.kind = Kind::kLockAndPrepare;
  step.work.commands = {{0, {"set", "large", std::string(2 * kScarce, 'x')}}};
  REQUIRE(DecodeStepReply(Outcome::Replied(group.Submit(CallOf(step)))).ok());
  group.Run(200);
  Group::Member& follower = group.Find(/*leads=*/false);
  follower.budget.bytes_max = kScarce;
  group.Submit(CallOf({.kind = Kind::kFinish, .id = step.id}));
  group.Run(200);
  CHECK(follower.host->keyspace().size() == 0);
  follower.budget.bytes_max = kAmple;
  group.Run(10'000);
  CHECK(follower.host->keyspace().size() == 1);
}

TEST_CASE("shortage: data that no replica can load waits for memory or a deletion") {
  struct Case {
    size_t members;
    bool logged;
    bool saved;
  };
  for (const Case each :
       {Case{1, false, true}, {1, true, true}, {1, true, false}, {3, true, true}}) {
    for (const std::string_view cure : {"memory", "del", "flushall"}) {
      INFO(each.members, each.logged, each.saved, std::string(cure));
      Group group(each.members, each.logged);
      group.Fill();
      if (each.saved) group.Save();
      group.Ask({"append", "large", "x"});
      group.Ask({"incr", "small"});
      group.Restart(kScarce);
      CHECK(group.members[0].owner.errors.find("key=\"large\"") != std::string::npos);
      CHECK(group.Ask({"get", "small"}).starts_with("-LOADING partition 0 does not fit"));
      CHECK(group.Ask({"del", "small"}).starts_with("-LOADING"));

      const size_t budget_bytes = cure == "memory" ? kAmple : kScarce;
      for (auto& member : group.members) member.budget.bytes_max = budget_bytes;
      if (cure == "del") CHECK(group.Ask({"del", "large"}) == ":1\r\n");
      if (cure == "flushall") CHECK(group.Ask({"flushall"}) == "+OK\r\n");
      group.Run(10'000);
      for (const bool restarts : {false, true}) {
        group.members[0].owner.errors.clear();
        if (restarts) group.Restart(budget_bytes);
        const std::string small = each.logged ? "$1\r\n2\r\n" : "$1\r\n1\r\n";
        CHECK(group.Ask({"get", "small"}) == (cure == "flushall" ? "$-1\r\n" : small));
        CHECK(group.Ask({"exists", "large"}) == (cure == "memory" ? ":1\r\n" : ":0\r\n"));
        CHECK(group.members[0].owner.errors.empty());
      }
    }
  }
}

TEST_CASE("shortage: a key that another was made from is not omitted") {
  Group group(1);
  group.Fill();
  group.Save();
  group.Ask({"rename", "large", "other"});
  group.Ask({"set", "large", "1"});
  group.Ask({"del", "large"});
  group.Restart(kScarce);
  CHECK(group.Ask({"del", "large"}).starts_with("-LOADING"));
  group.Restart(kAmple);
  CHECK(group.Ask({"exists", "other"}) == ":1\r\n");
}

TEST_CASE("shortage: a small follower continues once its leader's data has shrunk") {
  for (const bool logged : {true, false}) {
    for (const Words& shrink : {Words{"del", "large"}, Words{"set", "large", "1"}}) {
      INFO(logged, shrink[0]);
      Group group(3, logged);
      Group::Member& follower = group.Find(false);
      follower.budget.bytes_max = kScarce;
      group.Fill();
      group.Run(5000);
      REQUIRE(follower.host->shortage().active());
      group.Ask(shrink);
      group.Run(5000);
      CHECK_FALSE(follower.host->replica().rebuilding());
      CHECK(follower.host->state().executed() == group.Find(true).host->state().executed());
      CHECK(follower.host->keyspace().size() == group.Find(true).host->keyspace().size());
    }
  }
}

TEST_CASE("shortage: a follower keeps its keyspace while clients hold the memory") {
  Group group(3);
  Group::Member& follower = group.Find(false);
  base::Reservation work(follower.budget, base::MemoryUse::kWork);
  REQUIRE(work.Grow(kAmple));
  group.Ask({"set", "key", std::string(300'000, 'x')});
  group.Run(30'000);
  CHECK_FALSE(follower.host->shortage().active());
  work = {};
  group.Run(200);
  CHECK(follower.host->keyspace().size() == 1);
}

TEST_CASE("shortage: a compressing follower at its limit waits while holes are closed") {
  Group group(3);
  Group::Member& follower = group.Find(false);
  storage::Compressor& compressor = storage::Compressor::Start(follower.host->keyspace());
  storage::RunBackground(compressor);
  follower.budget.is_at_limit = follower.budget.closes_holes = true;
  group.Ask({"set", "key", std::string(300'000, 'x')});
  group.Run(5000);
  CHECK(follower.host->keyspace().size() == 0);
  SUBCASE("until the pass ends") {
    follower.budget.closes_holes = false;
    group.Run(200);
  }
  SUBCASE("but not for ever") { group.Run(31'000); }
  CHECK(follower.host->keyspace().size() == 1);
}

TEST_CASE("shortage: replay stops at a small entry that makes a large value") {
  Group group(1);
  group.Ask({"incr", "small"});
  group.Ask({"setrange", "large", std::to_string(2 * kScarce), "x"});
  group.Ask({"incr", "small"});
  group.Restart(kScarce);
  CHECK(group.Ask({"get", "small"}).starts_with("-LOADING"));
  CHECK(group.Ask({"del", "large"}) == ":1\r\n");
  group.Run(10'000);
  CHECK(group.Ask({"get", "small"}) == "$1\r\n2\r\n");
}

TEST_CASE("shortage: FLUSHALL omits no change of a staged value") {
  using Views = std::vector<std::string_view>;
  EffectBatch batch;
  batch.AddCommand(0, Views{"flushall"}, 1);
  raft::Entry entry;
  entry.index = 2;
  entry.kind = raft::EntryKind::kCommands;
  entry.payload = std::make_shared<const std::string>(batch.Take());
  Omissions omissions;
  REQUIRE(omissions.Read(entry, {}));
  CHECK(omissions.OmitsEffect({1, 1}, 0, Views{"set", "key", "1"}));
  CHECK_FALSE(omissions.OmitsEffect({1, 1}, 0, Views{"staged.add", "name", "0", "1", "x"}));
  CHECK_FALSE(omissions.OmitsEffect({1, 1}, 0, Views{"staged.drop", "name"}));
  CHECK_FALSE(omissions.OmitsEffect({1, 1}, 0, Views{"staged.publish", "key", "name"}));
}

TEST_CASE("shortage: a single cache loads the keys that fit") {
  Group group(1, /*has_logs=*/false);
  group.Fill();
  for (int i = 0; i < 100; ++i) group.Ask({"set", std::to_string(i), std::string(30'000, 'x')});
  group.Save();
  group.policy.order = storage::EvictionPolicy::Order::kRandom;
  group.Restart(kScarce);
  CHECK(group.Ask({"exists", "large"}) == ":0\r\n");
  const size_t keys = group.Find(true).host->keyspace().size();
  CHECK((keys > 10 && keys < 100));
  group.Save();
  CHECK(group.Find(true).store.Find(0)->rows.size() == keys);
}

TEST_CASE("shortage: a read of a key that was evicted during replay waits for no write") {
  Group group(1);
  group.policy.order = storage::EvictionPolicy::Order::kRandom;
  group.Fill();
  group.Save();
  group.Ask({"set", "later", "1"});
  group.maxmemory = 1;
  group.Restart(kScarce);
  CHECK(group.Ask({"exists", "small"}) == ":0\r\n");
}

TEST_CASE("host: changes wait for a checkpoint that preserves too much") {
  Group group(3);
  for (int i = 0; i < 5; ++i) group.Ask({"setrange", std::to_string(i), "3000000", "x"});
  group.Run(200);
  for (auto& member : group.members) member.budget.bytes_max = kScarce;
  group.is_worker_stuck = true;
  group.Save();
  group.Ask({"flushall"});
  group.Run(200);
  const uint64_t began_ms = group.now_ms;
  for (int i = 0; i < 5; ++i) CHECK(group.Ask({"set", "key", "1"}) == "+OK\r\n");
  CHECK(group.now_ms - began_ms >= 400);  // Of the simulated clock.
  CHECK(group.Find(false).host->keyspace().size() == 0);

  group.is_worker_stuck = false;
  group.Run(2000);
  CHECK(group.Find(true).store.Find(0)->rows.size() == 5);
  CHECK(group.Find(false).host->keyspace().size() == 1);
}

TEST_CASE("host: a checkpoint waits for the memory to encode a long element, but not for ever") {
  Group group(1);
  Group::Member& member = group.members[0];
  const auto save = [&] {
    group.Ask({"incr", "counter"});
    group.Save();
  };
  const auto is_saved = [&] {
    return member.host->checkpoints().newest().index == member.host->state().executed();
  };
  REQUIRE(group.Ask({"json.set", "k", "$", "[\"" + std::string(2 << 20, 'x') + "\"]"}) ==
          "+OK\r\n");
  base::Reservation other(member.budget, base::MemoryUse::kWork);
  REQUIRE(other.Grow(kAmple - kScarce));
  save();
  CHECK(member.host->checkpoints().running());
  other.ShrinkTo(0);
  group.Run(1000);
  CHECK(is_saved());
  CHECK(member.budget.held_bytes == 0);

  REQUIRE(other.Grow(kAmple - kScarce));
  save();
  group.Run(MemoryWait::kLongestMs - 2000);
  CHECK_FALSE(member.host->checkpoints().failed());
  group.Run(2000);
  CHECK(member.host->checkpoints().failed());
  other.ShrinkTo(0);
  save();
  REQUIRE(is_saved());

  member.budget.bytes_max = kScarce;
  save();
  CHECK_FALSE(member.host->checkpoints().running());
  CHECK_FALSE(is_saved());
}

TEST_CASE("host: a checkpoint does not wait for the memory of a long element that is gone") {
  for (const uint64_t waited_ms : {uint64_t{0}, MemoryWait::kLongestMs}) {
    CAPTURE(waited_ms);
    Group group(1);
    PartitionHost& host = *group.members[0].host;
    REQUIRE(group.Ask({"json.set", "k", "$", "[\"" + std::string(2 << 20, 'x') + "\"]"}) ==
            "+OK\r\n");
    base::Reservation other(group.members[0].budget, base::MemoryUse::kWork);
    REQUIRE(other.Grow(kAmple - kScarce));
    group.Save();
    group.Run(waited_ms);
    REQUIRE(host.checkpoints().failed() == (waited_ms != 0));

    std::vector<CheckpointSaver::Outcome> outcomes;
    host.checkpoints().on_ended = [&](auto&, const auto& result) {
      outcomes.push_back(result.outcome);
    };
    REQUIRE(group.Ask({"del", "k"}) == ":1\r\n");
    group.Run(1000);
    CHECK((outcomes == std::vector{CheckpointSaver::Outcome::kDone}));
    CHECK(host.checkpoints().newest().index == host.state().executed());
    CHECK_FALSE(host.checkpoints().failed());
  }
}

}  // namespace
}  // namespace server::host_memory_test
