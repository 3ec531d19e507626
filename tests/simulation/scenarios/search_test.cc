#include <doctest/doctest.h>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/session_client.h"

namespace sim {

TEST_CASE("search: open cursors have different ids, however the clocks run") {
  SimCluster cluster({.traits = {"single"}, .nodes = 1, .partitions = 1, .replicas = 1});
  cluster.Start();
  Client client(cluster);
  client.Insist(SplitAtSpaces("FT.CREATE items SCHEMA price NUMERIC"));
  for (const char* key : {"a", "b"}) client.Insist({"HSET", key, "price", "1"});
  for (int i = 0; i < 100; ++i) {
    const Reply page =
        client.Call(SplitAtSpaces("FT.AGGREGATE items * LOAD 1 @price WITHCURSOR COUNT 1"));
    REQUIRE_MESSAGE(!IsError(page), page.text);
  }
  CHECK(cluster.violation() == "");
}

}  // namespace sim
