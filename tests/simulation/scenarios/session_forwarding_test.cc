// Sessions whose commands run on another node.
#include <doctest/doctest.h>

#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/scenarios/session_rig.h"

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

    CHECK(rig.Ask("CLIENT UNBLOCK " + rig.IdOf(reader)) == ":1|");
    CHECK(rig.Ask("CLIENT UNBLOCK " + rig.IdOf(popper) + " ERROR") == ":1|");
    rig.cluster.network.Heal();
    rig.Run(5000);
    CHECK(rig.Output(reader) == "*-1|");
    CHECK(rig.Output(popper) == "-UNBLOCKED|");
  }
}

}  // namespace sim
