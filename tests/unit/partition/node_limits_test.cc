// The limits that the replicas of a node share: memory for log entries, checkpoints and snapshots.
#include "server/partition/replica/node_limits.h"

#include <doctest/doctest.h>

#include <deque>

#include "server/partition/replica/replica_id.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/partition_cluster.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

constexpr size_t kBudgetBytes = 1 << 20;
constexpr size_t kLimitedValueBytes = 10'000;

// A member without a log on disk that shares `limits`.
struct LimitedHost : HostFixture {
  explicit LimitedHost(NodeLimits& limits) {
    PartitionHost::Options options{.partition = {.memory = base::kUnlimitedMemory}};
    options.partition.raft.id = 1;
    options.initial.voters = {1, 2, 3};
    host = std::make_unique<PartitionHost>(
        options, PartitionHost::Environment{owner, executor, &store, nullptr, transport, &limits});
    limits.Resize(kBudgetBytes);
    host->Load();
    executor.RunAll();
    At(0);
  }
  ~LimitedHost() {
    host.reset();
    executor.RunAll();
  }

  // Member 2 acknowledges each write if `commits` is set. Member 3 never does.
  void Write(size_t count, bool commits = true) {
    for (size_t i = 0; i < count; ++i) {
      Submit({"set", "key", std::string(kLimitedValueBytes, 'x')});
      host->Flush();
      if (commits) Acknowledge();
    }
  }
  size_t window_bytes() const { return host->core().log().window_bytes(); }

  // Member 3 rejects an append because its log is empty. Then checkpoints and transfers proceed.
  void AskForSnapshot() {
    From(3, raft::HeartbeatReply{.term = term()});
    const raft::Index prev = host->core().followers()[1].next - 1;
    From(3, raft::AppendReply{.term = term(), .rejected = true, .prev = prev});
    for (int i = 0; i < 4; ++i) {
      At(now_ms + 1);
      host->checkpoints().Advance(1 << 20);
      executor.RunAll();
    }
  }

  sim::MemoryStore store;
};

}  // namespace

TEST_CASE("log budget: a replica borrows what others leave, and always has its share") {
  using Use = LogBudget::Use;
  LogBudget budget(800);
  LogBudget::Account one(&budget);
  LogBudget::Account other(&budget);
  CHECK(one.Allowance(Use::kReserve) == 700);
  one.Set(Use::kReserve, 700);
  CHECK(one.Allowance(Use::kReserve) == 700);
  CHECK(other.Allowance(Use::kReserve) == 100);

  CHECK(other.Allowance(Use::kFollower) == 700);
  other.Set(Use::kFollower, 500);
  CHECK(one.Allowance(Use::kReserve) == 300);
  CHECK_FALSE(budget.exhausted());

  one.Set(Use::kUnfinished, 5000);
  CHECK(budget.exhausted());
  CHECK(other.Allowance(Use::kFollower) == 100);
  one.Set(Use::kUnfinished, 0);
  CHECK_FALSE(budget.exhausted());
}

TEST_CASE("job limit: jobs are admitted in order of arrival") {
  JobLimit limit;
  JobLimit::Permit first(&limit);
  JobLimit::Permit third(&limit);
  {
    JobLimit::Permit second(&limit);
    CHECK(first.Admit());
    CHECK_FALSE(second.Admit());
    CHECK_FALSE(third.Admit());
    first.Return();
    CHECK_FALSE(first.Admit());
    CHECK_FALSE(third.Admit());
    CHECK(second.Admit());
  }
  CHECK(third.Admit());
}

TEST_CASE("log window: leaders keep entries for a silent follower within one budget") {
  for (const size_t partitions : {1, 4, 16}) {
    CAPTURE(partitions);
    NodeLimits limits;
    std::deque<LimitedHost> hosts;
    for (size_t i = 0; i < partitions; ++i) hosts.emplace_back(limits).Lead();
    size_t most = 0;
    for (int round = 0; round < 150; ++round) {
      size_t total = 0;
      for (LimitedHost& each : hosts) each.Write(1);
      for (const LimitedHost& each : hosts) total += each.window_bytes();
      most = std::max(most, total);
    }
    CHECK(most > kBudgetBytes / 2);
    CHECK(most <= kBudgetBytes);
    // The follower needs a snapshot now, so the remaining entries would not help it.
    for (const LimitedHost& each : hosts) CHECK(each.window_bytes() == 0);
  }
}

TEST_CASE("log window: uncommitted entries stay, and exhaust the budget until they commit") {
  NodeLimits limits;
  LimitedHost leader(limits);
  leader.Lead();
  leader.Write(150, /*commits=*/false);
  CHECK(leader.window_bytes() > 150 * kLimitedValueBytes);
  CHECK(limits.log.exhausted());
  leader.Acknowledge();
  CHECK(leader.window_bytes() <= kBudgetBytes);
  CHECK_FALSE(limits.log.exhausted());
}

TEST_CASE("log window: a follower without a log keeps only recent entries") {
  NodeLimits limits;
  LimitedHost follower(limits);
  const auto payload = std::make_shared<const std::string>(kLimitedValueBytes, 'x');
  for (raft::Index index = 1; index <= 300; ++index) {
    raft::Append append{.term = 1, .prev = follower.last(), .commit = index};
    append.entries.push_back({1, index, raft::EntryKind::kNoop, payload});
    follower.From(2, append);
    REQUIRE(follower.window_bytes() <= kBudgetBytes);
  }
  CHECK(follower.window_bytes() > kBudgetBytes / 2);
  for (uint64_t ms = 0; ms < 5000; ms += 100) follower.At(ms);
  CHECK(follower.window_bytes() <= 64 << 10);
}

TEST_CASE("log window: with a log on disk, no finished entry stays for a follower that is down") {
  sim::PartitionCluster cluster({});
  sim::PartitionNode& leader = cluster.WaitForLeader();
  sim::PartitionNode& down = cluster.FollowerOf(leader);
  down.Crash();
  for (int i = 0; i < 20; ++i) cluster.Ask(leader, {"set", "key", std::string(1000, 'x')});
  cluster.Run(1000);
  for (raft::NodeId id = 1; id <= cluster.size(); ++id) {
    if (id == down.id()) continue;
    CHECK(cluster.node(id).partition().state().core().log().window_bytes() == 0);
  }
  cluster.Heal();
  CHECK(cluster.RunUntil([&] { return cluster.Converged(); }));
}

TEST_CASE("node limits: a snapshot waits until one of the node's others has ended") {
  NodeLimits limits;
  std::deque<LimitedHost> hosts;
  for (int i = 0; i < 3; ++i) hosts.emplace_back(limits).Lead();
  const auto sends = [](LimitedHost& each) {
    for (int i = 0; i < 3; ++i) each.AskForSnapshot();
    return !each.transport.Of<raft::SnapshotChunk>().empty();
  };
  for (LimitedHost& each : hosts) each.Write(150);
  CHECK(sends(hosts[0]));
  CHECK(sends(hosts[1]));
  CHECK_FALSE(sends(hosts[2]));
  hosts[0].host->OnLinkBroken(NodeOf(3));
  CHECK(sends(hosts[2]));
}

}  // namespace server
