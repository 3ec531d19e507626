#include <doctest/doctest.h>

#include <deque>

#include "server/shard/shard.h"
#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/session_client.h"

namespace sim {

TEST_CASE("tracking: a client of a deposed leader hears of the new leader's write") {
  Plan plan{.partitions = 1};
  int lost_writes = 20;
  int later_writes = 1;
  SUBCASE("the old log was longer than the new one") {}
  SUBCASE("the replica is lost, because it has no log to undo its writes") {
    plan.logged = false;
    plan.limits.window_bytes = 64;
  }
  SUBCASE("a snapshot skips the write") {
    plan.limits = {.checkpoint_log_bytes = 200, .kept_log_bytes = 0, .window_bytes = 64};
    lost_writes = 0;
    later_writes = 100;
  }
  SimCluster cluster(plan);
  cluster.Start();
  for (int i = 0; i < 20; ++i) Client(cluster).Insist({"SET", "key", "old"});
  cluster.Sleep(5 * kSecond);
  const Seat old = cluster.LeaderOf(0)->seat();
  bool invalidated = false;
  SessionClient reader(cluster, old);
  reader.on_push = [&](const Reply&) { invalidated = true; };
  REQUIRE(reader.Open({{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON"}, {"GET", "key"}}));

  cluster.network.Isolate(old);
  Client hasty(cluster, old);
  hasty.timeout = 5 * kMillisecond;
  for (int i = 1; i <= lost_writes; ++i)
    hasty.Call({"SET", i == lost_writes ? "key" : "other", "lost"});
  cluster.Sleep(3 * kSecond);
  Client writer(cluster, old % 3 + 1);
  for (int i = 0; i < later_writes; ++i) {
    writer.Insist({"SET", i == 0 ? "key" : "other", "new"});
    cluster.Sleep(50 * kMillisecond);
  }
  cluster.network.Heal();
  CHECK(cluster.WaitUntil([&] { return invalidated; }, 20 * kSecond));
  CHECK(cluster.violation() == "");
}

TEST_CASE("tracking: a forwarded write follows NOLOOP as it is now, not as it was at the read") {
  Fleet fleet({.traits = {"forwarding", "one-redis"}, .partitions = 1});
  fleet.Form();
  for (const bool ends_without_loop : {false, true}) {
    CAPTURE(ends_without_loop);
    Words before = {"CLIENT", "TRACKING", "ON"};
    Words after = {"CLIENT", "TRACKING", "ON", "OPTIN"};
    (ends_without_loop ? after : before).emplace_back("NOLOOP");
    bool invalidated = false;
    SessionClient client(fleet.cluster, fleet.Leader(0) % 3 + 1);
    client.on_push = [&](const Reply&) { invalidated = true; };
    REQUIRE(client.Open({{"HELLO", "3"}, before, {"GET", "key"}}));
    client.link().Send({after, {"SET", "key", "new"}}, [](const auto&) {});
    fleet.Run(kSecond);
    CHECK(invalidated != ends_without_loop);
  }
}

TEST_CASE("tracking: a read that arrives after its client has left is not tracked") {
  Fleet fleet({.traits = {"forwarding", "one-redis"}, .partitions = 1});
  fleet.Form();
  const Seat old = fleet.Leader(0);
  const Fleet::Seats others = {old % 3 + 1, (old + 1) % 3 + 1};
  std::deque<SessionClient> readers;
  for (size_t i = 0; i < 100; ++i) {
    readers.emplace_back(fleet.cluster, others[i % 2]).on_push = [](const Reply&) {};
    REQUIRE(readers.back().Open({{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON"}}));
  }

  fleet.Kill({old});
  for (SessionClient& reader : readers) {  // Some of these reads wait for the next leader.
    reader.link().Send({{"GET", "key"}}, [](const auto&) {});
    fleet.Run(10 * kMillisecond);
    reader.link().Reset();
  }
  fleet.Run(10 * kSecond);
  for (const Seat seat : others) {
    for (server::Shard* shard : fleet.node(seat).shards()) CHECK(shard->tracking().keys().empty());
  }
}

}  // namespace sim
