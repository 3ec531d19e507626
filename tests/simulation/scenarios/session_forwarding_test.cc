// Sessions whose commands run on another node.
#include <doctest/doctest.h>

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

}  // namespace sim
