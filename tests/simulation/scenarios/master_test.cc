// The master of one Redis and its clients come together.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

TEST_CASE("master: it follows the clients slowly, unless an operator has moved it") {
  Plan plan{.traits = {"forwarding", "one-redis"}, .partitions = 1};
  SUBCASE("in memory") {}
  SUBCASE("with a successor that warms up") { plan.settings["tiering"] = "followers"; }
  Fleet fleet(plan);
  fleet.Form();
  fleet.Write(std::string(5000, 'v'));
  const Seat first = fleet.Leader(0);
  const Seat busy = first % 3 + 1;
  const auto work_for = [&](int seconds) {
    Client client(fleet.cluster, busy);
    for (int second = 0; second < seconds; ++second) {
      REQUIRE_FALSE(IsError(client.Pipeline(std::vector<Words>(200, {"GET", "key"})).back()));
      fleet.Run(kSecond);
    }
  };
  work_for(45);
  CHECK(fleet.Leader(0) == first);
  work_for(45);
  REQUIRE(fleet.Leader(0) == busy);
  REQUIRE(fleet.Ask(busy, {"SENTINEL", "FAILOVER", "mymaster"}) == "OK");
  work_for(160);
  CHECK(fleet.Leader(0) != busy);
}

TEST_CASE("master: a follower redirects a client that asks for it, but keeps its order") {
  Fleet fleet({.traits = {"forwarding", "one-redis"}, .partitions = 1});
  fleet.Form();
  const Seat master = fleet.Leader(0);
  const Words capability = {"CLIENT", "CAPA", "redirect"};
  CHECK(Client(fleet.cluster, master).Pipeline({capability, {"SET", "a", "1"}}).back().text ==
        "OK");
  Client client(fleet.cluster, master % 3 + 1);
  const std::vector<Words> transaction = {capability, {"MULTI"}, {"INCR", "a"}, {"EXEC"}};
  CHECK(TextOf(client.Pipeline(transaction).back()) == "[2]");
  const std::string error = client.Pipeline({capability, {"GET", "a"}}).back().text;
  CHECK(error.starts_with("REDIRECT "));
  CHECK(error.ends_with(std::to_string(master)));
  CHECK(client.Pipeline(transaction).back().text.starts_with("EXECABORT"));
  CHECK_FALSE(IsError(client.Pipeline({{"READONLY"}, {"GET", "a"}}).back()));
}

}  // namespace
}  // namespace sim
