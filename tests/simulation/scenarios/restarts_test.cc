#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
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

}  // namespace sim
