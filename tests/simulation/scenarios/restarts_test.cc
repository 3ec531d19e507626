#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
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
