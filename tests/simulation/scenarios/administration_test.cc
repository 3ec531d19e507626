// The audit trail, KEYSPACE and FAILOVER under faults.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

bool KnowsFlush(Fleet& fleet, Seat seat) {
  const std::string trail =
      TextOf(Client(fleet.cluster, seat).Call({"OVERVIEW", "AUDIT", "MATCH", "flushall"}));
  return trail.contains("FLUSHALL") && trail.contains("default");
}

TEST_CASE("audit: a flush is still known after every node has been replaced") {
  Fleet fleet({.traits = {"forwarding", "one-redis"}, .partitions = 2});
  fleet.Form();
  const Seat follower = fleet.Leader(0) % 3 + 1;
  Words flush = {"FLUSHALL"};
  SUBCASE("as a command") {}
  SUBCASE("in a script") { flush = {"EVAL", "return redis.call('flushall')", "0"}; }
  REQUIRE(fleet.Ask(follower, flush) == "OK");
  fleet.Run(2 * kSecond);
  CHECK(fleet.Logged(follower, "audit: command=\"FLUSHALL\" outcome=ok user=\"default\""));
  for (const Seat seat : {1, 2, 3}) {
    fleet.Replace(seat);
    fleet.AwaitWhole();
    fleet.Run(5 * kSecond);
  }
  CHECK(KnowsFlush(fleet, 1));
}

TEST_CASE("audit: the trail outlasts a power failure of all nodes") {
  Fleet fleet({.traits = {"forwarding"}});
  fleet.Form();
  REQUIRE(fleet.Ask(1, {"FLUSHALL"}) == "OK");
  fleet.Run(3 * kSecond);
  for (const auto& node : fleet.cluster.nodes()) node->LosePower();
  fleet.Start({2, 3});
  CHECK(fleet.Until([&] { return fleet.Leader() != 0; }));
  fleet.Run(5 * kSecond);
  CHECK(KnowsFlush(fleet, 2));
  fleet.Start({1});
  fleet.AwaitWhole();
}

TEST_CASE("keyspace: a deletion reaches all its keys and no others, through a split and a crash") {
  constexpr int kKeys = 60'000;
  Fleet fleet({.traits = {"forwarding", "moves"}, .partitions = 1});
  fleet.Form();
  const Seat leader = fleet.Leader(0);
  Client client(fleet.cluster, leader % 3 + 1);
  for (int first = 0; first < kKeys; first += 1000) {
    Words set = {"MSET"};
    for (int i = first; i < first + 1000; ++i)
      set.insert(set.end(), {(i % 10 == 0 ? "kept:" : "gone:") + std::to_string(i), "v"});
    client.Insist(set);
  }
  const int64_t before = std::stoll(TextOf(client.Insist({"DBSIZE"})));
  client.Insist({"CLUSTER", "PARTITIONS", "3"});
  std::string cursor = "0";
  int calls = 0;
  do {
    cursor = client.Insist({"KEYSPACE", "DELETE", cursor, "gone:*"}).elements.at(1).text;
    if (++calls == 1) fleet.Kill({leader});
  } while (cursor != "0");
  CHECK(calls > 1);
  fleet.Start({leader});
  fleet.AwaitWhole();
  CHECK(std::stoll(TextOf(client.Insist({"DBSIZE"}))) == before - int64_t{kKeys} / 10 * 9);
  CHECK(TextOf(client.Insist({"KEYS", "gone:*"})) == "[]");
}

TEST_CASE("failover: the master goes to the named replica, stays there, and loses nothing") {
  Plan plan{.traits = {"forwarding", "one-redis"}, .partitions = 1};
  SUBCASE("one Redis") {}
  SUBCASE("a cluster that balances its leaders") { plan.traits = {"forwarding"}; }
  Fleet fleet(plan);
  fleet.Form();
  for (int round = 0; round < 3; ++round) {
    const Seat master = fleet.Leader(0);
    const Seat next = master % 3 + 1;
    CHECK(fleet.Ask(next, {"FAILOVER"}) == "-ERR FAILOVER is not valid when server is a replica.");
    REQUIRE(fleet.Ask(next, {"CLUSTER", "HANDOVER", fleet.Name(master).substr(0, 8), "PARTITION",
                             "0", "TO", fleet.Name(next).substr(0, 8)}) == "1");
    fleet.Run(60 * kSecond);
    CHECK(fleet.Leader(0) == next);
  }
  const Seat master = fleet.Leader(0);
  CHECK(fleet.Ask(master, {"FAILOVER"}) == "OK");
  CHECK(fleet.Leader(0) != master);
  CHECK(fleet.Read() == "first");
}

}  // namespace
}  // namespace sim
