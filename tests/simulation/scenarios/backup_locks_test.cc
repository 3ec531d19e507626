// A backup keeps restarting during merges, while another node is paused and short of processor
// time. That node reports long work, so locks live up to 64 times as long on all nodes. It holds no
// replica, so no client has a reason to wait for it.
#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/operator_tools.h"

namespace sim {
namespace {

Time LongestWaitBesideBackups(SimCluster& cluster) {
  const Time until = cluster.now() + 8 * kSecond;
  const auto healthy = [&] { return cluster.random.Between(1, 3); };
  const auto key = [&] { return std::to_string(cluster.random.Below(100)); };
  Time longest = 0;
  const auto write = [&] {
    Client client(cluster, healthy());
    client.timeout = Stage::kSettlesWithin;
    for (; cluster.now() < until; cluster.Think(200 * kMillisecond)) {
      const Time sent = cluster.now();
      CHECK(client.Call({"MSET", key(), "value", key(), "value"}).text == "OK");
      longest = std::max(longest, cluster.now() - sent);
    }
  };
  const auto back_up = [&] {
    while (cluster.now() < until) FetchBackup(cluster, healthy());
  };
  const auto merge = [&] {
    cluster.Think(3 * kSecond);
    Client(cluster, healthy()).Insist({"CLUSTER", "PARTITIONS", "2"});
  };
  const auto pause = [&] {
    cluster.node(4).Post(0, [] { Thread::current()->Compute(30 * kSecond); });
    for (; cluster.now() < until; cluster.Think(2 * kSecond))
      cluster.node(4).Pause(cluster.Between(1, 300 * kMillisecond));
  };
  cluster.Together({write, write, write, back_up, merge, pause});
  return longest;
}

}  // namespace

TEST_CASE("backups: attempts that have given up keep no client waiting") {
  for (const uint64_t seed : Seeds(4)) {
    CAPTURE(seed);
    // With these disks, a prepared transaction often outlasts a backup's first wait for its locks.
    SimCluster cluster({.seed = seed,
                        .traits = {"forwarding", "moves"},
                        .nodes = 4,
                        .hardware = {.sync_max = 80 * kMillisecond}});
    const auto differs = [&] { return cluster.WhatDiffers(/*under_load=*/true); };
    cluster.Start();
    REQUIRE(cluster.Await(Stage::kServesWithin, "the start", differs));
    const std::string name = Client(cluster, 4).Insist({"CLUSTER", "MYID"}).text;
    REQUIRE(Client(cluster, 1).Insist({"CLUSTER", "DRAIN", name}).text == "OK");
    CHECK(LongestWaitBesideBackups(cluster) < 3 * kSecond);
    CHECK(cluster.violation() == "");
  }
}

}  // namespace sim
