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

}  // namespace sim
