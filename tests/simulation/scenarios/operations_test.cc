#include <doctest/doctest.h>

#include "server/call/peer_commands.h"
#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

void StartForOperator(SimCluster& cluster) {
  cluster.Start();
  cluster.Await(Stage::kServesWithin, "the start",
                [&] { return cluster.WhatDiffers(/*under_load=*/true); });
}

// The faults of a seed end before anything counts as stuck.
void CheckHealthOfLongTrouble(SimCluster& cluster, const std::function<void()>& repair) {
  const auto end_later = [&] {
    cluster.Sleep(44 * kSecond);
    repair();
    cluster.phase = Stage::Phase::kCalm;
  };
  cluster.Together({[&] { kHealth.run(cluster); }, end_later});
  CHECK(cluster.violation() == "");
  CHECK(cluster.tally.sums["health: verdicts during trouble"] > 0);
}

}  // namespace

TEST_CASE("health: a move whose chunks never arrive is reported until it ends") {
  struct LostChunks : NodeObserver {
    bool OnStep(const Step& step) override {
      if (ended || step.command.command != &server::commands::kSlotChunk) return true;
      step.command.answer(server::Outcome::Of(server::Outcome::Status::kUnknown));
      return false;
    }
    bool ended = false;
  } loss;
  SimCluster cluster({.traits = {"moves"}, .partitions = 1});
  cluster.Observe(loss);
  StartForOperator(cluster);
  Client(cluster).Insist({"CLUSTER", "PARTITIONS", "2"});
  CheckHealthOfLongTrouble(cluster, [&] { loss.ended = true; });
}

TEST_CASE("health: a write that no disk stores is reported until it commits") {
  SimCluster cluster({.partitions = 1});
  StartForOperator(cluster);
  for (const auto& node : cluster.nodes())
    node->faults.disk_stuck_until = cluster.now() + 44 * kSecond;
  cluster.Spawn([&] { Client(cluster).Call({"SET", "key", "value"}); });
  CheckHealthOfLongTrouble(cluster, [] {});
}

TEST_CASE("health: a save on a node without replicas leaves no finding") {
  SimCluster cluster({.traits = {"forwarding", "one-redis"}, .partitions = 1, .replicas = 1});
  StartForOperator(cluster);
  Client client(cluster, cluster.LeaderOf(0)->seat() % 3 + 1);
  CHECK(client.Insist({"SAVE"}).text == "ERR this node has no replica");
  CHECK(TextOf(client.Insist({"OVERVIEW", "STATUS"})).find("save-failing") == std::string::npos);
}

TEST_CASE("wait: a wall clock that jumps back does not prolong the timeout") {
  SimCluster cluster({.traits = {"single"}, .nodes = 1, .partitions = 1, .replicas = 1});
  StartForOperator(cluster);
  Client client(cluster);
  client.Insist({"SET", "key", "value"});
  int64_t offset_ms = 0;
  for (const Words& wait : {Words{"WAIT", "1", "500"}, Words{"WAITAOF", "0", "1", "500"}}) {
    cluster.After(100 * kMillisecond,
                  [&] { cluster.node(1).clock().set_wall_offset_ms(offset_ms -= 3'600'000); });
    CHECK_FALSE(IsError(client.Call(wait)));
  }
}

TEST_CASE("replica: it drops the keys of a remote partition that has restarted empty") {
  SimCluster cluster({.traits = {"cache", "forwarding", "one-redis"},
                      .partitions = 1,
                      .replicas = 1,
                      .logged = false,
                      .keeps_data = false});
  StartForOperator(cluster);
  NodeMachine& holder = *cluster.LeaderOf(0);
  const Address master = cluster.AddressOf(holder.seat() % 3 + 1);
  cluster.node(4).Start();
  Client replica(cluster, 4);
  replica.Insist({"REPLICAOF", master.host(), std::to_string(master.port)});
  const auto write_and_await = [&](const std::string& key, int writes) {
    while (writes-- > 0) Client(cluster).Insist({"SET", key, "value"});
    cluster.Await(Stage::kServesWithin, "the replica's keys", [&] {
      const std::string keys = TextOf(replica.Insist({"KEYS", "*"}));
      return keys == "[" + key + "]" ? "" : keys;
    });
  };
  write_and_await("old", 50);
  holder.Kill();
  holder.Start();
  cluster.node(master.seat()).Pause(3 * kSecond);  // It next asks when the new log exists.
  write_and_await("new", 1);
  CHECK(cluster.violation() == "");
}

TEST_CASE(
    "redirects: a client that ignores MOVED is served in the end, and one that polls is not") {
  for (const char* threads : {"1", "2"}) {
    Fleet fleet({.partitions = 2, .settings = {{"threads", threads}}});
    fleet.Form();
    fleet.Run(10 * kSecond);
    Client client(fleet.cluster, fleet.Leader(1) % 3 + 1);
    const Words write = {"APPEND", fleet.KeyOf(1), "+"};
    const auto count_redirects = [&](size_t depth, Time pause) {
      int count = 0;
      for (; count < 600 && IsError(client.Pipeline(std::vector(depth, write)).back()); ++count)
        fleet.Run(pause);
      return count;
    };
    CHECK(count_redirects(/*depth=*/10, 20 * kMillisecond) == 600);
    fleet.Run(5 * kSecond);
    CHECK(count_redirects(/*depth=*/1, kMillisecond) < 600);
    CHECK(client.Pipeline({write, {"GET", fleet.KeyOf(1)}}).back().text == "first++");
  }
}

}  // namespace sim
