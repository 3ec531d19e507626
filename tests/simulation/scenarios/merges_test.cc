#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

TEST_CASE("merges: a partition that is founded again does not repeat the ids of its attempts") {
  SimCluster cluster({.nodes = 1, .partitions = 1, .replicas = 1});
  cluster.Start();
  const auto split_and_merge = [&] {
    for (const char* count : {"2", "1"}) {
      CHECK(Client(cluster).Insist({"CLUSTER", "PARTITIONS", count}).text == "OK");
      cluster.Settle();
    }
    return cluster.node(1).replica(0)->host->state().slot_record().attempt;
  };
  cluster.Settle();
  CHECK(split_and_merge() != split_and_merge());
  CHECK(cluster.violation() == "");
}

}  // namespace sim
