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

TEST_CASE("search: a late page has the values of its documents from all partitions") {
  SimCluster cluster({.traits = {"forwarding"}, .nodes = 3, .partitions = 4, .replicas = 3});
  cluster.Start();
  Client client(cluster);
  client.Insist(SplitAtSpaces("FT.CREATE items SCHEMA n NUMERIC"));
  for (int i = 0; i < 40; ++i)
    client.Insist({"HSET", "k" + std::to_string(i), "n", std::to_string(i)});
  const auto page = [&](const std::string& limit) {
    return TextOf(client.Insist(SplitAtSpaces("FT.SEARCH items * SORTBY n LIMIT " + limit)));
  };
  CHECK(page("30 3") == "[40 k30 [n 30] k31 [n 31] k32 [n 32]]");
  CHECK(page("39 3") == "[40 k39 [n 39]]");
  CHECK(page("50 3") == "[40]");
  CHECK(cluster.violation() == "");
}

}  // namespace sim
