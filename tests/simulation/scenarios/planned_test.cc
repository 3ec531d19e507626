#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

TEST_CASE("planned: a watch moves with its slot, also after another node has restarted") {
  SimCluster cluster({.traits = {"forwarding", "moves"}, .partitions = 2});
  const auto await_all = [&] {
    return cluster.Await(Stage::kServesWithin, "the nodes",
                         [&] { return cluster.WhatDiffers(/*under_load=*/true); });
  };
  cluster.Start();
  REQUIRE(await_all());
  REQUIRE(cluster.PartitionOf("a") == 1);
  const Seat leader = cluster.LeaderOf(1)->seat();
  Client client(cluster, leader);
  client.Insist({"WATCH", "a"});

  NodeMachine& other = cluster.node(leader % 3 + 1);
  other.Shutdown();
  REQUIRE(cluster.WaitUntil([&] { return !other.running(); }, Stage::kServesWithin));
  other.Start();
  REQUIRE(await_all());
  Client(cluster).Insist({"CLUSTER", "PARTITIONS", "1"});
  REQUIRE(cluster.WaitUntil([&] { return cluster.PartitionOf("a") == 0; }, Stage::kServesWithin));

  CHECK(TextOf(client.Pipeline({{"MULTI"}, {"INCR", "a"}, {"EXEC"}}).back()) == "[1]");
  CHECK(cluster.violation() == "");
}

TEST_CASE("planned: a stopping node hands over a partition that it has just founded") {
  SimCluster cluster({.traits = {"forwarding", "moves"}, .partitions = 3});
  cluster.Start();
  cluster.Sleep(3 * kSecond);
  NodeMachine& node = cluster.node(1);
  Client busy(cluster, 1);  // It delays the exit.
  busy.Insist({"PING"});
  Client(cluster, 2).Insist({"CLUSTER", "PARTITIONS", "12"});
  node.Shutdown();

  bool has_founded = false;
  bool leads = false;
  for (const Time end = cluster.now() + Stage::kServesWithin; !node.replicas().empty();) {
    REQUIRE(cluster.now() < end);
    leads = false;
    for (const auto& [id, replica] : node.replicas()) {
      if (id < 3 || id == server::kControlGroup || !node.Leads(id)) continue;
      has_founded = true;
      leads = leads || !replica.host->state().map().SlotsOf(id).empty();
    }
    busy.Call({"PING"});
  }
  CHECK(has_founded);
  CHECK_FALSE(leads);
  CHECK(cluster.violation() == "");
}

}  // namespace sim
