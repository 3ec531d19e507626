// Sessions whose commands run on another node.
#include <doctest/doctest.h>

#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/scenarios/session_rig.h"
#include "tests/simulation/workloads/session_client.h"

namespace sim {

TEST_CASE("session: a blocked read that is forwarded again leaves nothing at the leader") {
  SessionRig rig({.mode = ServerMode::kForwarding, .nodes = 2});
  NodeMachine& leader = rig.cluster.node(2);
  rig.node().TransferLeadership(0, leader.self());
  REQUIRE(rig.RunUntil([&] { return leader.Leads(0); }));
  auto& client = rig.Connect();
  CHECK(rig.Ask(client, "XREAD BLOCK 0 STREAMS s $") == "");
  // Only the link that carries the replies breaks.
  rig.On(0, [&](server::Shard& own) { own.call_sender().forwarder().OnLinkBroken(leader.self()); });
  rig.Run(100);
  CHECK_FALSE(leader.replica(0)->host->deferred().idle());
  client.Reset();
  rig.Run(200);
  CHECK(leader.replica(0)->host->deferred().idle());
}

TEST_CASE("session: a leader on another node hears at once that a blocked client has left") {
  SessionRig rig({.mode = ServerMode::kForwarding, .threads = 2, .nodes = 2});
  NodeMachine& leader = rig.cluster.node(2);
  rig.node().TransferLeadership(0, leader.self());
  REQUIRE(rig.RunUntil([&] { return leader.Leads(0); }));
  Client pusher(rig.cluster, 2);
  for (uint32_t round = 0; round < 20; ++round) {  // Each thread, at several points of a tick.
    CAPTURE(round);
    auto& client = rig.Connect(round % 2);
    CHECK(rig.Ask(client, "BLPOP list 0") == "");
    rig.Run(round);
    client.Reset();
    rig.Run(3);
    pusher.Call({"RPUSH", "list", "element"});
    CHECK(pusher.Call({"LPOP", "list"}).text == "element");
  }
}

TEST_CASE("session: a forwarded CACHE.GET of a key that has just changed survives a handover") {
  Fleet fleet({.traits = {"forwarding", "one-redis"},
               .partitions = 1,
               .settings = {{"read-consistency", "readindex"}}});
  fleet.Form();
  const Seat leader = fleet.Leader(0);
  const Seat follower = leader % 3 + 1;
  const Seat successor = follower % 3 + 1;
  Client reader(fleet.cluster, follower);
  REQUIRE(reader.Call({"SET", "key", "old"}).text == "OK");
  for (const Seat seat : {follower, successor})
    fleet.cluster.network.Hold(leader, seat, 100 * kMillisecond);
  Client writer(fleet.cluster, leader);
  writer.timeout = 5 * kMillisecond;
  writer.Call({"SET", "key", "new"});  // It cannot commit yet.
  fleet.node(leader).TransferLeadership(0, fleet.node(successor).self());
  fleet.Run(5 * kMillisecond);
  CHECK(TextOf(reader.Call({"CACHE.GET", "key", "WAIT", "100"})) == "[fresh new nil]");
  CHECK(fleet.Until([&] { return fleet.Leader(0) == successor; }));
}

TEST_CASE("session: a forwarded CACHE.GET waits behind the entry that fills the log") {
  Plan plan{.traits = {"forwarding", "one-redis"}, .partitions = 1};
  plan.limits = {.uncommitted_bytes = 2000, .append_bytes = 1000};
  Fleet fleet(plan);
  fleet.Form();
  const Seat leader = fleet.Leader(0);
  const Seat follower = leader % 3 + 1;
  fleet.cluster.network.set_quality({.delay_min = 300, .delay_max = 300});
  SessionClient writer(fleet.cluster, follower);
  SessionClient reader(fleet.cluster, follower);
  REQUIRE(writer.Open({{"MSET", "changed", "value", "other", "value"}}));
  REQUIRE(reader.Open({{"PING"}}));
  const char* const script =
      "redis.call('MSET', 'changed', 'value', 'large', string.rep('x', 3000)) return 1";
  for (int turn = 0; turn < 10; ++turn) {  // The two commands are read in a random order.
    writer.link().Send({{"EVAL", script, "0"}}, [](const auto&) {});
    const Words get = {"CACHE.GET", turn % 2 == 0 ? "changed" : "other", "WAIT", "100"};
    CHECK(TextOf(reader.Call(get)) == "[fresh value nil]");
    fleet.Run(100 * kMillisecond);
  }
}

TEST_CASE("session: a watch survives a handover that begins while the log is full") {
  Plan plan{.traits = {"forwarding", "one-redis"}, .partitions = 1};
  plan.limits.uncommitted_bytes = 2000;
  Fleet fleet(plan);
  fleet.Form();
  const Seat leader = fleet.Leader(0);
  const Seat follower = leader % 3 + 1;
  const Seat successor = follower % 3 + 1;
  SessionClient watcher(fleet.cluster, follower);
  REQUIRE(watcher.Open({{"WATCH", "count"}, {"MULTI"}, {"INCR", "count"}}));
  for (const Seat seat : {follower, successor})
    fleet.cluster.network.Hold(leader, seat, 100 * kMillisecond);
  Client writer(fleet.cluster, leader);
  writer.timeout = 10 * kMillisecond;
  writer.Call({"SET", "large", std::string(3000, 'x')});
  fleet.node(leader).TransferLeadership(0, fleet.node(successor).self());
  REQUIRE(fleet.Until([&] { return fleet.Leader(0) == successor; }));
  CHECK(TextOf(watcher.Call({"EXEC"})) == "[1]");
}

TEST_CASE("session: a watch survives a handover to a follower that lacks more than the kept log") {
  // Four values fill the link. The log is released after the handover has begun, or before.
  for (const int values : {4, 6}) {
    CAPTURE(values);
    Plan plan{.traits = {"forwarding", "one-redis"}, .partitions = 1};
    plan.limits = {.checkpoint_log_bytes = 200, .kept_log_bytes = 0, .window_bytes = 64};
    Fleet fleet(plan);
    fleet.Form();
    const Seat leader = fleet.Leader(0);
    const Seat follower = leader % 3 + 1;
    const Seat successor = follower % 3 + 1;
    const std::string key(1000, 'k');  // The entry with its watch causes a checkpoint.
    SessionClient watcher(fleet.cluster, follower);
    REQUIRE(watcher.Open({{"WATCH", key}, {"MULTI"}, {"INCR", key}}));
    fleet.cluster.network.Hold(leader, successor, 300 * kMillisecond);
    Client writer(fleet.cluster, leader);
    for (int i = 0; i < values; ++i) {
      REQUIRE(writer.Call({"SET", "large", std::string(1 << 20, 'x')}).text == "OK");
      REQUIRE(writer.Call({"DEL", "large"}).text == "1");
    }
    REQUIRE(fleet.Until([&] {
      fleet.node(leader).TransferLeadership(0, fleet.node(successor).self());
      return fleet.Leader(0) == successor;
    }));
    CHECK(TextOf(watcher.Call({"EXEC"})) == "[1]");
  }
}

TEST_CASE("session: CLIENT UNBLOCK ends a blocked command during an election") {
  for (const uint32_t threads : {1, 2}) {
    CAPTURE(threads);
    SessionRig rig({.mode = ServerMode::kForwarding, .threads = threads, .nodes = 3});
    auto& reader = rig.Connect();
    auto& popper = rig.Connect(threads - 1);
    CHECK(rig.Ask(reader, "XREAD BLOCK 0 STREAMS s $") == "");
    CHECK(rig.Ask(popper, "BLPOP l 0") == "");
    for (const Seat other : {2, 3}) rig.cluster.network.CutBoth(1, other);
    REQUIRE(rig.RunUntil([&] { return !rig.node().Leads(0); }));
    rig.Settle();

    auto& first = rig.Connect();
    auto& second = rig.Connect();
    CHECK(rig.Ask(first, "CLIENT UNBLOCK " + rig.IdOf(reader)) == "");
    CHECK(rig.Ask(second, "CLIENT UNBLOCK " + rig.IdOf(popper) + " ERROR") == "");
    rig.cluster.network.Heal();
    rig.Run(5000);
    CHECK(rig.Output(first) == ":1|");
    CHECK(rig.Output(second) == ":1|");
    CHECK(rig.Output(reader) == "*-1|");
    CHECK(rig.Output(popper) == "-UNBLOCKED|");
  }
}

}  // namespace sim
