#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/operator_tools.h"

namespace sim {

TEST_CASE("planned: a watch moves with its slot to a leader that is handing over") {
  // The target has the last chunk, and has yet to hear of the decision.
  struct AtDecision : NodeObserver {
    void OnSlotsMoved(NodeMachine&, const server::PartitionHost&, discovery::SlotEpoch) override {
      cluster.HandOverAll(target);
    }
    SimCluster cluster{{.traits = {"forwarding", "moves"}, .partitions = 2}};
    Seat target = 0;
  } rig;
  SimCluster& cluster = rig.cluster;
  cluster.Observe(rig);
  cluster.Start();
  cluster.Sleep(5 * kSecond);
  rig.target = cluster.LeaderOf(0)->seat();
  REQUIRE(rig.target != cluster.LeaderOf(1)->seat());
  Client client(cluster, rig.target);
  client.Insist({"WATCH", "a"});
  Client(cluster).Insist({"CLUSTER", "PARTITIONS", "1"});
  REQUIRE(cluster.WaitUntil([&] { return cluster.PartitionOf("a") == 0; }, Stage::kServesWithin));

  CHECK(TextOf(client.Pipeline({{"MULTI"}, {"INCR", "a"}, {"EXEC"}}).back()) == "[1]");
  CHECK(cluster.violation() == "");
}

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

TEST_CASE("planned: a restarted node is ready once it has links with all live peers") {
  SimCluster cluster({.traits = {"forwarding"},
                      .nodes = 5,
                      .partitions = 1,
                      .replicas = 5,
                      .settings = {{"threads", "2"}}});
  cluster.Start();
  cluster.Settle();
  cluster.Sleep(3 * kSecond);
  std::vector<Seat> followers;
  for (Seat seat = 1; seat <= 5; ++seat) {
    if (!cluster.node(seat).Leads(0)) followers.push_back(seat);
  }
  NodeMachine& node = cluster.node(followers[0]);
  NodeMachine& peer = cluster.node(followers[1]);
  const auto is_ready_after = [&](Time duration) {
    cluster.Sleep(duration);
    return FetchPage(cluster, node.seat(), "/readyz").starts_with("HTTP/1.1 200");
  };

  node.Kill();
  cluster.network.CutBoth(node.seat(), peer.seat());
  node.Start();
  CHECK_FALSE(is_ready_after(8 * kSecond));
  cluster.network.Heal();
  CHECK(is_ready_after(3 * kSecond));

  peer.Kill();
  for (int probe = 0; probe < 30; ++probe) CHECK(is_ready_after(200 * kMillisecond));
  node.Kill();
  node.Start();
  CHECK(is_ready_after(2 * kSecond));
  CHECK(cluster.violation() == "");
}

TEST_CASE("planned: a restarted pod holds the rollout while its Service is missing") {
  SimCluster cluster({.traits = {"dns"}, .hardware = {.changes_address = true}});
  cluster.Start();
  cluster.Settle();
  NodeMachine& pod = cluster.node(1);
  const auto passes = [&](const char* probe) {
    return FetchPage(cluster, pod.seat(), probe).starts_with("HTTP/1.1 200");
  };

  cluster.dns.failing = true;
  // A Service that publishes only ready pods needs the first verdict.
  for (const auto& [probe, passes_alone] :
       {std::pair("/readyz", true), std::pair("/readyz?dns=required", false)}) {
    pod.Kill();
    pod.Start();
    for (int second = 4; second <= 60; second += 4) {
      cluster.Sleep(4 * kSecond);
      CHECK(passes(probe) == (passes_alone && second > 30));
    }
  }
  CHECK(FetchPage(cluster, pod.seat(), "/readyz").find("[-] dns") != std::string::npos);

  for (const Seat peer : {2, 3}) cluster.network.CutBoth(pod.seat(), peer);
  cluster.dns.failing = false;
  cluster.Sleep(20 * kSecond);
  CHECK(FetchPage(cluster, pod.seat(), "/readyz").find("[-] leaders") != std::string::npos);
  cluster.network.Heal();
  cluster.Sleep(15 * kSecond);
  CHECK(passes("/readyz?dns=required"));
  CHECK(FetchPage(cluster, pod.seat(), "/readyz").find("[+] leaders") != std::string::npos);
  cluster.Settle();
  CHECK(cluster.violation() == "");
}

TEST_CASE("planned: a jump of the wall clock neither ends nor lengthens CLIENT PAUSE") {
  for (const int64_t jump_ms : {3'600'000, -3'600'000}) {
    SimCluster cluster({.traits = {"forwarding"}});
    cluster.Start();
    cluster.Settle();
    cluster.Sleep(kSecond);
    for (const Seat seat : {Seat{1}, Seat{2}}) {
      REQUIRE(Client(cluster, 1).Call({"CLIENT", "PAUSE", "2000", "WRITE"}).text == "OK");
      const Time began = cluster.now();
      cluster.node(seat).clock().set_wall_offset_ms(jump_ms);
      CHECK(Client(cluster, seat).Call({"SET", "key", "value"}).text == "OK");
      CHECK(cluster.now() - began > 1900 * kMillisecond);
      CHECK(cluster.now() - began < 2500 * kMillisecond);
    }
    CHECK(cluster.violation() == "");
  }
}

}  // namespace sim
