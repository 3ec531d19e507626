// Nodes that join, leave, and restart at other addresses.
#include <doctest/doctest.h>

#include <chrono>
#include <string>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"

using integration::Client;
using integration::LivingCluster;
using integration::WaitFor;
using integration::Writer;

TEST_CASE("membership: a fourth node joins and is used, and one that is forgotten is drained") {
  LivingCluster cluster;
  Writer writer(cluster);
  const size_t fourth = cluster.Add();
  REQUIRE(WaitFor([&] { return cluster.ReplicasOn(fourth, 0) >= cluster.ShareMin(); },
                  std::chrono::seconds(60)));
  REQUIRE(cluster.WaitWhole(2));
  CHECK(cluster.Info(fourth, "cluster_known_nodes") == 4);

  const std::string leaving = cluster.NameOf(1);
  CHECK(Client(cluster.node(0).port()).Call({"CLUSTER", "FORGET", std::string(40, '0')}) ==
        "-ERR Unknown node " + std::string(40, '0'));
  CHECK(Client(cluster.node(0).port()).Call({"CLUSTER", "FORGET", leaving}) == "OK");
  const auto drained = [&] {
    return cluster.ReplicasOn(1, 0) == 0 && cluster.Info(0, "cluster_known_nodes") == 3;
  };
  REQUIRE(WaitFor(drained, std::chrono::seconds(60)));
  cluster.node(1).Kill();
  REQUIRE(cluster.WaitWhole(3));
  CHECK(cluster.ReplicasOn(fourth, 0) == 6);
  writer.Stop();
  CHECK(writer.acknowledged() > 0);
  CHECK(writer.Missing() == 0);
}

// The node is not a seed. Its peers know its address only from its previous incarnation.
TEST_CASE("membership: a node that joined later comes back with an empty disk") {
  LivingCluster cluster;
  const size_t fourth = cluster.Add();
  REQUIRE(WaitFor([&] { return cluster.ReplicasOn(fourth, 0) >= cluster.ShareMin(); },
                  std::chrono::seconds(60)));
  REQUIRE(cluster.WaitWhole(2));
  const std::string was = cluster.NameOf(fourth);
  cluster.node(fourth).Kill();
  cluster.EmptyDisk(fourth);
  cluster.node(fourth).Start();
  // It waits 5 s to be admitted, and lets no client in before it can redirect them.
  REQUIRE(cluster.node(fourth).WaitReady());
  CHECK_FALSE(Client(cluster.node(fourth).port()).Call({"GET", "key"}).starts_with("-CLUSTERDOWN"));
  const auto replaced = [&] {
    const std::string nodes = Client(cluster.node(0).port()).Call({"CLUSTER", "NODES"});
    return nodes.find(was) == std::string::npos &&
           nodes.find(cluster.NameOf(fourth)) != std::string::npos;
  };
  CHECK(WaitFor(replaced, std::chrono::seconds(30)));
  CHECK(cluster.WaitWhole(3));
  CHECK(cluster.ReplicasOn(fourth, 0) >= cluster.ShareMin());
}

TEST_CASE("membership: nodes that come back at other addresses find each other") {
  LivingCluster cluster;
  REQUIRE(cluster.Call({"SET", "key", "value"}) == "OK");
  SUBCASE("one, whom the others had as a seed") {
    cluster.node(1).Kill();
    cluster.Move(1);
  }
  SUBCASE("all at once") {
    for (size_t i = 0; i < 3; ++i) cluster.node(i).Kill();
    cluster.MoveAll();
  }
  REQUIRE(cluster.WaitWhole(1));
  REQUIRE(WaitFor([&] { return cluster.ReplicasOn(1, 0) == 6; }));
  CHECK(cluster.Call({"GET", "key"}) == "value");
  // With node 0 down, service depends on both other nodes at their new addresses.
  cluster.node(0).Kill();
  CHECK(cluster.Call({"GET", "key"}) == "value");
}
