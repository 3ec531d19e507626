#include <doctest/doctest.h>

#include "server/shard/shard.h"
#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

TEST_CASE("restarts: an acknowledged write outlives a power failure of all nodes") {
  SimCluster cluster({.settings = {{"threads", "2"}}});
  cluster.Start();
  Client(cluster).Insist({"SET", "key", "value"});
  for (const auto& node : cluster.nodes()) node->LosePower();
  cluster.Start();
  CHECK(Client(cluster).Insist({"GET", "key"}).text == "value");
  cluster.Settle();
  CHECK(cluster.violation() == "");
}

TEST_CASE("restarts: nodes change their threads without losing a replica") {
  for (const bool logged : {true, false}) {
    Fleet fleet({.partitions = 5, .logged = logged, .settings = {{"threads", "2"}}});
    fleet.Form();
    for (const auto& [seat, threads] : {std::pair<Seat, uint32_t>{1, 4}, {2, 1}, {3, 3}, {1, 1}}) {
      fleet.Kill({seat});
      fleet.node(seat).settings["threads"] = std::to_string(threads);
      fleet.Start({seat});
      fleet.AwaitWhole();
      CHECK(fleet.node(seat).shards().size() == threads);
      for (uint32_t partition = 0; partition < 5; ++partition) {
        CHECK(fleet.node(seat).replica(partition)->shard->index() == partition % threads);
        if (logged) CHECK(server::GenerationOf(fleet.ReplicaOn(seat, partition)) == 0);
      }
    }
    CHECK(fleet.Read() == "first");
  }
}

TEST_CASE("restarts: a node keeps its threads until its lost log is restored") {
  Fleet fleet({.partitions = 2, .settings = {{"threads", "2"}}});
  fleet.Form();
  fleet.node(2).settings["threads"] = "1";
  fleet.LoseLog(2, 1);
  fleet.AwaitWhole();
  CHECK(fleet.node(2).shards().size() == 2);
  CHECK(server::GenerationOf(fleet.ReplicaOn(2, 1)) == 1);
  fleet.Kill({2});
  fleet.Start({2});
  fleet.AwaitWhole();
  CHECK(fleet.node(2).shards().size() == 1);
  CHECK(server::GenerationOf(fleet.ReplicaOn(2, 1)) == 1);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("restarts: a member without replicas starts although its log is damaged") {
  SimCluster cluster({.nodes = 4});
  cluster.Start();
  cluster.Settle();
  Client(cluster).Insist({"SET", "key", "value"});
  NodeMachine& node = *cluster.LeaderOf(0);
  const std::string name = cluster.NewestRegistry()->Find(node.self())->name;
  Client(cluster).Insist({"CLUSTER", "DRAIN", name});
  cluster.Await(Stage::kSettlesWithin, "drain",
                [&] { return node.replicas().empty() ? "" : "it has replicas"; });
  cluster.Sleep(kSecond);
  node.Kill();
  node.disk_damaged = true;
  while (node.disk().LoseFile("/wal/")) {
  }
  node.Start();
  CHECK(Client(cluster).Insist({"CLUSTER", "UNDRAIN", name}).text == "OK");
  cluster.Await(Stage::kSettlesWithin, "undrain",
                [&] { return !node.replicas().empty() ? "" : "it has no replica"; });
  cluster.Settle();
  CHECK(Client(cluster, node.seat()).Insist({"GET", "key"}).text == "value");
  CHECK(cluster.violation() == "");
}

TEST_CASE("restarts: no handover begins while a restored replica replaces the lost one") {
  struct EagerOperator final : NodeObserver {
    void OnFlushed(NodeMachine& node, WatchedReplica& replica) override {
      const raft::Core& core = replica.host->core();
      if (!node.Leads(replica.host->id()) || !core.configuration().joint()) return;
      CHECK_FALSE(core.transferring());
      for (const raft::NodeId voter : core.configuration().voters)
        node.TransferLeadership(replica.host->id(), server::NodeOf(voter));
      ++attempts;
    }
    int attempts = 0;
  } eager;
  SimCluster cluster({.logged = false});
  cluster.Observe(eager);
  cluster.Start();
  cluster.Settle();
  cluster.node(1).Kill();
  cluster.node(1).Start();
  cluster.Settle();
  CHECK(eager.attempts > 0);
  CHECK(cluster.violation() == "");
}

}  // namespace sim
