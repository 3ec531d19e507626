#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

TEST_CASE("definitions: a node that is cut off does not say that there is nothing to remove") {
  SimCluster cluster({.traits = {"forwarding"}});
  cluster.Start();
  cluster.Settle();
  cluster.network.Isolate(3);
  Client(cluster, 1).Insist({"ACL", "SETUSER", "guest", "on", "nopass"});
  Client client(cluster, 3);
  client.timeout = 30 * kSecond;
  const Reply reply = client.Call({"ACL", "DELUSER", "guest"});
  CHECK_MESSAGE(OutcomeOf(reply) == linearizability::Outcome::kNotExecuted, TextOf(reply));
  cluster.network.Heal();
  CHECK(client.Insist({"ACL", "DELUSER", "guest"}).text == "1");
  CHECK(cluster.violation() == "");
}

TEST_CASE("definitions: a loaded script runs at a restarted leader, whatever its first call did") {
  SimCluster cluster({.traits = {"forwarding"}, .settings = {{"threads", "2"}}});
  cluster.Start();
  cluster.Settle();
  cluster.Sleep(3 * kSecond);
  const uint32_t partition = cluster.PartitionOf("key");
  NodeMachine& leader = cluster.node(cluster.LeaderOf(partition)->seat());
  Client client(cluster, leader.seat() % 3 + 1);
  const std::string sha = client.Insist({"SCRIPT", "LOAD", "return 7"}).text;
  const Words run = {"EVALSHA", sha, "1", "key"};
  CHECK(client.Call(run).text == "7");

  leader.Kill();
  leader.Start();
  REQUIRE(cluster.WaitUntil([&] { return leader.Leads(partition); }, Stage::kServesWithin));
  client.Insist({"WATCH", "key"});
  client.Insist({"SET", "key", "changed"});
  CHECK(TextOf(client.Pipeline({{"MULTI"}, run, {"EXEC"}}).back()) == "nil");
  CHECK(client.Call(run).text == "7");
  CHECK(cluster.violation() == "");
}

}  // namespace sim
