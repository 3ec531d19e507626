// Tests how a partition's leader enforces maxmemory.
#include <doctest/doctest.h>

#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

using Order = storage::EvictionPolicy::Order;

constexpr uint64_t kMemoryMax = 1 << 20;

struct Leader {
  explicit Leader(const storage::EvictionPolicy& policy, size_t keys_at_once = 1000) {
    for (uint64_t ms = 0; !partition().serving() && ms < 5000; ms += 10) node.At(ms);
    REQUIRE(partition().serving());
    partition().keyspace().set_access_clock(&clock);
    partition().eviction().SetPolicy(policy, keys_at_once);
    partition().eviction().SetAllowance({.bytes_max = kMemoryMax});
  }
  Partition& partition() { return node.host->partition(); }
  // Writes `keys` new keys and returns how many were refused.
  int Fill(int keys) {
    int refused = 0;
    for (int i = 0; i < keys; ++i) {
      const std::string key = std::to_string(next++);
      refused += node.Submit({"SET", key, std::string(100, 'v')})->starts_with("-OOM") ? 1 : 0;
      if (i % 100 == 0) node.host->Flush();
    }
    node.host->Flush();
    return refused;
  }

  HostFixture node{{1}};
  storage::AccessClock clock;
  int next = 0;
};

}  // namespace

TEST_CASE("maxmemory: a leader evicts before it stores more, and says so in its log") {
  Leader leader({.order = Order::kIdle});
  CHECK(leader.Fill(20'000) == 0);
  const storage::Keyspace& keyspace = leader.partition().keyspace();
  CHECK(keyspace.memory_bytes() < kMemoryMax + 1000);
  CHECK(keyspace.size() > 5000);
  CHECK(leader.partition().state().key_counts().evicted == 20'000 - keyspace.size());
}

TEST_CASE("maxmemory: without a policy what needs memory is refused, and the rest goes on") {
  Leader leader({});
  CHECK(leader.Fill(20'000) > 10'000);
  CHECK(leader.partition().state().key_counts().evicted == 0);
  CHECK(*leader.node.Submit({"GET", "0"}) == "$100\r\n" + std::string(100, 'v') + "\r\n");
  for (int i = 0; i < 100; ++i) leader.node.Submit({"DEL", std::to_string(i)});
  leader.node.host->Flush();
  CHECK(leader.Fill(1) == 0);
}

TEST_CASE("maxmemory: a volatile policy leaves keys without an expiry, and refuses what is left") {
  Leader leader({.order = Order::kExpiry, .only_expiring = true});
  leader.node.Submit({"SET", "dies", "v", "EX", "1000"});
  CHECK(leader.Fill(20'000) > 10'000);
  CHECK(leader.partition().state().key_counts().evicted == 1);
}

TEST_CASE("maxmemory: a command does not wait for more than a few keys to go") {
  Leader leader({.order = Order::kIdle}, /*keys_at_once=*/10);
  leader.Fill(5000);
  leader.partition().eviction().SetAllowance({.bytes_max = kMemoryMax / 4});
  const uint64_t before = leader.partition().state().key_counts().evicted;
  CHECK(leader.Fill(1) == 0);
  // A deferred command is admitted twice.
  CHECK(leader.partition().state().key_counts().evicted <= before + 20);
  while (leader.partition().eviction().over_memory())
    REQUIRE(leader.partition().eviction().EvictSome());
  leader.node.host->Flush();
}

TEST_CASE("maxmemory: a partition asks for room before it evicts, and gives up its cut") {
  Leader leader({.order = Order::kIdle});
  Eviction& eviction = leader.partition().eviction();
  eviction.set_on_limit([&eviction] { eviction.SetAllowance({.bytes_max = 2 * kMemoryMax}); });
  leader.Fill(10'000);
  CHECK(leader.partition().state().key_counts().evicted == 0);
  const uint64_t before = leader.partition().keyspace().memory_bytes();
  eviction.SetAllowance({.bytes_max = before, .cut = 50'000});
  while (eviction.allowance().cut != 0 && eviction.CutSome()) {
  }
  CHECK(before - leader.partition().keyspace().memory_bytes() > 49'000);
  CHECK(eviction.allowance().bytes_max == leader.partition().keyspace().memory_bytes());
  leader.node.host->Flush();
}

TEST_CASE("maxmemory: a value above the whole budget is refused, and evicts nothing") {
  Leader leader({.order = Order::kIdle});
  leader.partition().eviction().set_budget(kMemoryMax);
  leader.Fill(10);
  CHECK(leader.node.Submit({"SET", "k", std::string(kMemoryMax, 'v')})->starts_with("-OOM"));
  leader.Fill(1);
  CHECK(leader.partition().keyspace().size() == 11);
}

TEST_CASE("maxmemory: evicted keys have changed for those who watch them") {
  Leader leader({.order = Order::kRandom});
  leader.node.Submit({"SET", "watched", "v"});
  auto watcher = std::make_shared<WatchState>();
  leader.partition().watches().Watch(0, "watched", watcher);
  leader.partition().eviction().SetAllowance(
      {.bytes_max = leader.partition().keyspace().memory_bytes() - 1});
  CHECK(leader.partition().eviction().EvictSome());
  CHECK(watcher->dirty.load());
  leader.node.host->Flush();
}

}  // namespace server
