// Peer health, and draining a node.
#include <doctest/doctest.h>

#include <chrono>
#include <csignal>
#include <string>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"

using integration::Client;
using integration::LivingCluster;
using integration::WaitFor;
using integration::Writer;

namespace {

constexpr auto kPatience = std::chrono::seconds(60);

std::string Ask(LivingCluster& cluster, size_t asked, const std::vector<std::string>& command) {
  return Client(cluster.node(asked).port()).Call(command);
}

// Whether node `asked` has `text` in its CLUSTER HEALTH entry for node `name`.
bool Says(LivingCluster& cluster, size_t asked, const std::string& name, const std::string& text) {
  const std::string all = Ask(cluster, asked, {"CLUSTER", "HEALTH"});
  const size_t begin = all.find("node, " + name);
  if (begin == std::string::npos) return false;
  return all.substr(begin, all.find(']', begin) - begin).find(text) != std::string::npos;
}

}  // namespace

TEST_CASE(
    "health: who stands still is suspected and leads nothing, and is trusted when it goes on") {
  LivingCluster cluster({.arguments = {"--threads", "2"}});
  const std::string name = cluster.NameOf(2);
  for (const size_t asked : {0, 1}) {
    REQUIRE(WaitFor([&] { return Says(cluster, asked, name, "state, ok"); }, kPatience));
    CHECK(Says(cluster, asked, name, "link, up"));
  }
  REQUIRE(cluster.Call({"SET", "key", "value"}) == "OK");

  cluster.node(2).Signal(SIGSTOP);
  for (const size_t asked : {0, 1}) {
    REQUIRE(WaitFor([&] { return Says(cluster, asked, name, "state, suspected"); }, kPatience));
    CHECK_FALSE(Says(cluster, asked, name, "breaker, closed"));
    CHECK(WaitFor([&] {
      return Ask(cluster, asked, {"INFO", "health"}).find("peers_suspected:1") != std::string::npos;
    }));
  }
  // The other nodes have taken over its partitions and list themselves as leaders.
  REQUIRE(WaitFor([&] { return cluster.Info(0, "cluster_slots_ok") == 16384; }, kPatience));
  CHECK(Ask(cluster, 0, {"CLUSTER", "SLOTS"}).find(name) != std::string::npos);  // As a replica.

  cluster.node(2).Signal(SIGCONT);
  for (const size_t asked : {0, 1}) {
    REQUIRE(WaitFor([&] { return Says(cluster, asked, name, "state, ok"); }, kPatience));
    REQUIRE(WaitFor([&] { return Says(cluster, asked, name, "breaker, closed"); }, kPatience));
    CHECK_FALSE(Says(cluster, asked, name, "suspicions, 0"));
  }
  CHECK(cluster.Call({"GET", "key"}) == "value");
}

TEST_CASE("health: a node that is killed has its breaker open, and closed when it is back") {
  LivingCluster cluster;
  const std::string name = cluster.NameOf(1);
  REQUIRE(WaitFor([&] { return Says(cluster, 0, name, "state, ok"); }, kPatience));
  cluster.node(1).Kill();
  REQUIRE(WaitFor([&] { return Says(cluster, 0, name, "link, down"); }, kPatience));
  REQUIRE(WaitFor([&] { return !Says(cluster, 0, name, "breaker, closed"); }, kPatience));
  cluster.node(1).Start();
  REQUIRE(WaitFor([&] { return Says(cluster, 0, name, "breaker, closed"); }, kPatience));
  CHECK(Says(cluster, 0, name, "link, up"));
}

TEST_CASE("health: a node is drained under load, stays empty, and gets its share again") {
  LivingCluster cluster;
  Writer writer(cluster);
  const size_t fourth = cluster.Add();
  REQUIRE(WaitFor([&] { return cluster.ReplicasOn(fourth, 0) >= cluster.ShareMin(); }, kPatience));
  REQUIRE(cluster.WaitWhole(2));

  CHECK(Ask(cluster, 0, {"CLUSTER", "DRAIN", std::string(40, '0')}) ==
        "-ERR Unknown node " + std::string(40, '0'));
  CHECK(Ask(cluster, 0, {"CLUSTER", "UNDRAIN", cluster.NameOf(1)}) ==
        "-ERR The node is not being drained");
  // Drain through another node, then through the drained node itself.
  CHECK(Ask(cluster, 0, {"CLUSTER", "DRAIN", cluster.NameOf(1)}) == "OK");
  CHECK(cluster.ReplicasOn(1, 0) == 0);
  CHECK(Ask(cluster, 1, {"CLUSTER", "DRAIN", cluster.NameOf(1)}) == "OK");
  const std::string status = Ask(cluster, 0, {"CLUSTER", "REBALANCE", "STATUS"});
  CHECK(status.find("rebalance_state:idle") != std::string::npos);
  CHECK(status.find("rebalance_draining_nodes:" + cluster.NameOf(1)) != std::string::npos);
  CHECK(Ask(cluster, 0, {"INFO", "cluster"}).find("rebalance_replicas_to_move:0") !=
        std::string::npos);

  cluster.node(1).Kill();
  cluster.node(1).Start();
  REQUIRE(cluster.WaitWhole(3));
  CHECK(cluster.ReplicasOn(1, 0) == 0);

  CHECK(Ask(cluster, 2, {"CLUSTER", "UNDRAIN", cluster.NameOf(1)}) == "OK");
  REQUIRE(WaitFor([&] { return cluster.ReplicasOn(1, 0) >= cluster.ShareMin(); }, kPatience));
  writer.Stop();
  CHECK(writer.acknowledged() > 0);
  CHECK(writer.Missing() == 0);
}

TEST_CASE("health: what would leave partitions without a majority is not drained") {
  LivingCluster cluster;
  cluster.node(2).Kill();
  // The node would accept the request until it has noticed the death.
  REQUIRE(WaitFor([&] {
    return Ask(cluster, 0, {"CLUSTER", "NODES"}).find(" disconnected") != std::string::npos;
  }));
  REQUIRE(WaitFor(
      [&] {
        return Ask(cluster, 0, {"CLUSTER", "DRAIN", cluster.NameOf(1)}) ==
               "-ERR No majority of the nodes that would stay is connected";
      },
      kPatience));
}

TEST_CASE("health: min-replicas-to-write counts the replicas that answer") {
  LivingCluster cluster({.arguments = {"--min-replicas-to-write", "2"}});
  REQUIRE(WaitFor([&] { return cluster.Call({"SET", "key", "1"}) == "OK"; }));
  cluster.node(2).Kill();
  const auto is_refused = [&] {
    return cluster.Call({"SET", "key", "2"}).starts_with("-NOREPLICAS");
  };
  CHECK(WaitFor(is_refused));
  CHECK(cluster.Call({"GET", "key"}).size() == 1);
  cluster.node(2).Start();
  CHECK(WaitFor([&] { return cluster.Call({"SET", "key", "3"}) == "OK"; }));
}
