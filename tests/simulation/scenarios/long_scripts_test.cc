#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

TEST_CASE("long scripts: all nodes answer BUSY, and any of them kills the script") {
  SimCluster cluster({.traits = {"forwarding", "one-redis"},
                      .partitions = 1,
                      .settings = {{"busy-reply-threshold", "200"}}});
  cluster.Start();
  Client(cluster).Insist({"SET", "key", "value"});
  REQUIRE(cluster.Settle());
  const NodeMachine* leader = cluster.LeaderOf(0);
  for (Seat killer = 1; killer <= 3; ++killer) {
    CAPTURE(killer);
    std::optional<Reply> reply;
    // Virtual time passes only when the script makes the server read a clock.
    cluster.Spawn([&] {
      reply = Client(cluster, 1)
                  .Call({"EVAL", "while true do os.clock() for i = 1, 500 do end end", "1", "key"});
    });
    cluster.Sleep(3 * kSecond);
    for (Seat seat = 1; seat <= 3; ++seat)
      CHECK(Client(cluster, seat).Call({"GET", "key"}).text.substr(0, 4) == "BUSY");
    CHECK(Client(cluster, killer).Call({"SCRIPT", "KILL"}).text == "OK");
    REQUIRE(cluster.WaitUntil([&] { return reply.has_value(); }, 10 * kSecond));
    CHECK(reply->text.substr(0, 17) == "ERR Script killed");
    CHECK(Client(cluster, killer).Call({"GET", "key"}).text == "value");
    CHECK(cluster.LeaderOf(0) == leader);
  }
  CHECK(cluster.violation() == "");
}

}  // namespace sim
