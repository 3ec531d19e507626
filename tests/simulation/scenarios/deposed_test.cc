// A deposed leader keeps its data, and fetches only the keys that its replaced writes have changed.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

constexpr const char* kTakesBack = "takes back the writes";
constexpr const char* kHasAllKeys = "has all its keys again";

Plan DeposedCache() {
  return {.traits = {"cache", "forwarding", "one-redis"}, .partitions = 1, .logged = false};
}

Plan DeposedStore() { return {.traits = {"forwarding", "one-redis"}, .partitions = 1}; }

void RunAll(Fleet& fleet, Seat seat, const std::vector<Words>& commands) {
  Client client(fleet.cluster, seat);
  for (const Words& command : commands) REQUIRE_FALSE(IsError(client.Insist(command)));
}

Seat AwaitLeaderBesides(Fleet& fleet, Seat former) {
  REQUIRE(fleet.Until([&] { return fleet.Leader(0) != 0 && fleet.Leader(0) != former; }));
  return fleet.Leader(0);
}

// Cuts the leader off, which then runs `commands` without ever committing them.
void RunAlone(Fleet& fleet, Seat leader, const std::vector<Words>& commands) {
  fleet.cluster.network.Isolate(leader);
  Client client(fleet.cluster, leader);
  client.timeout = 200 * kMillisecond;
  client.Pipeline(commands);
}

void CheckNothingWasCopied(Fleet& fleet) {
  CHECK(fleet.cluster.Settle());  // It compares the replicas.
  for (Seat seat = 1; seat <= 3; ++seat) {
    CHECK(server::GenerationOf(fleet.ReplicaOn(seat, 0)) == 0);
    CHECK_FALSE(fleet.Logged(seat, "receives a snapshot"));
    CHECK_FALSE(fleet.Logged(seat, "partition 0 rebuilds its keyspace"));
  }
  CHECK(fleet.Read() == "first");
}

TEST_CASE("deposed: it takes back every kind of write, while its successor uses the same keys") {
  Plan plan = DeposedCache();
  SUBCASE("in a cache") {}
  SUBCASE("in a store") { plan = DeposedStore(); }
  SUBCASE("with cold values") {
    plan = DeposedStore();
    plan.settings = {{"tiering", "yes"}, {"enable-debug-command", "yes"}};
  }
  Fleet fleet(plan);
  fleet.Form();
  const Seat first = fleet.Leader(0);
  Words jobs = {"RPUSH", "waiting"};
  for (int i = 0; i < 900; ++i) jobs.push_back(std::to_string(i) + std::string(1000, 'j'));
  const std::string page(2000, 'p');
  RunAll(fleet, first,
         {jobs,
          {"SETRANGE", "long", "700000", "end"},
          {"MSET", "deleted", page, "renamed", "r", "moved", "m", "count", "10"},
          {"SET", "expiring", "e", "EX", "100000"},
          {"SADD", "set", "a", "b"},
          {"HSET", "hash", "field", "old"},
          {"CACHE.SET", "tagged", "t", "TAGS", "1", "tag"}});
  if (plan.settings.contains("tiering")) {
    for (Seat seat = 1; seat <= 3; ++seat) fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
  }
  fleet.Run(3 * kSecond);
  RunAlone(fleet, first,
           {{"SET", "created", "c"},
            {"DEL", "deleted", "tagged"},
            {"RENAME", "renamed", "elsewhere"},
            {"MOVE", "moved", "3"},
            {"INCRBY", "count", "1000"},
            {"PERSIST", "expiring"},
            {"SADD", "set", "lost"},
            {"HSET", "hash", "field", "lost"},
            {"APPEND", "long", "lost"},
            {"LPOP", "waiting", "5"}});
  const Seat second = AwaitLeaderBesides(fleet, first);
  RunAll(fleet, second, {{"SUNIONSTORE", "union", "set"}, {"COPY", "hash", "hash", "DB", "5"}});

  int turns = 0;
  const auto work = [&] {
    for (; turns < 800 && (turns < 20 || !fleet.Logged(first, kHasAllKeys)); ++turns)
      RunAll(fleet, second, {{"LMOVE", "waiting", "active", "LEFT", "RIGHT"}, {"INCR", "count"}});
  };
  const auto heal = [&] {
    fleet.Until([&] { return turns >= 10; });
    fleet.cluster.network.Heal();
  };
  fleet.cluster.Together({work, heal});
  REQUIRE(fleet.Until([&] { return fleet.Logged(first, kHasAllKeys); }));
  CHECK(fleet.Logged(first, kTakesBack));
  CheckNothingWasCopied(fleet);
  CHECK(fleet.Ask(first, {"MGET", "created", "deleted", "count"}) ==
        "[nil " + page + " " + std::to_string(10 + turns) + "]");
}

TEST_CASE("deposed: it catches up with changes to more cold values than its memory holds") {
  constexpr int kPages = 350;
  Plan plan = DeposedStore();
  plan.settings = {{"tiering", "yes"}, {"rdb-save", "no"}};
  plan.hardware.container_bytes = 96 << 20;
  plan.hardware.program_bytes = 24 << 20;
  plan.limits = {.segment_bytes = 8 << 20};
  Fleet fleet(plan);
  fleet.Form();
  const Seat first = fleet.Leader(0);
  std::vector<Words> copies = {{"SET", "page", std::string(250'000, '\0')}};
  std::vector<Words> changes;
  for (int page = 0; page < kPages; ++page) {
    copies.push_back({"COPY", "page", std::to_string(page)});
    changes.push_back({"SETRANGE", std::to_string(page), "0", "+"});
  }
  RunAll(fleet, first, copies);
  fleet.Run(3 * kSecond);
  RunAlone(fleet, first, {{"SET", "created", "c"}});
  RunAll(fleet, AwaitLeaderBesides(fleet, first), changes);
  fleet.cluster.network.Heal();
  REQUIRE(fleet.Until([&] { return fleet.Logged(first, kTakesBack); }));
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("deposed: it fetches more keys than one transfer holds") {
  Fleet fleet(DeposedCache());
  fleet.Form();
  const Seat first = fleet.Leader(0);
  Words write = {"MSET"};
  Words removal = {"DEL"};
  for (int i = 0; i < 9000; ++i) {
    write.insert(write.end(), {"many:" + std::to_string(i), "value"});
    removal.push_back("many:" + std::to_string(i));
  }
  RunAll(fleet, first, {write});
  RunAlone(fleet, first, {removal});
  AwaitLeaderBesides(fleet, first);
  fleet.cluster.network.Heal();
  REQUIRE(fleet.Until([&] { return fleet.Logged(first, kHasAllKeys); }));
  CHECK(fleet.Logged(first, "keys=9000"));
  CheckNothingWasCopied(fleet);
}

TEST_CASE("deposed: a flush that was never committed costs a snapshot, and no key") {
  Fleet fleet(DeposedCache());
  fleet.Form();
  const Seat first = fleet.Leader(0);
  RunAlone(fleet, first, {{"FLUSHALL"}});
  AwaitLeaderBesides(fleet, first);
  fleet.cluster.network.Heal();
  REQUIRE(fleet.Until([&] { return fleet.Logged(first, "partition 0 rebuilds its keyspace"); }));
  fleet.AwaitWhole();
  CHECK(fleet.cluster.Settle());
  CHECK(fleet.Read() == "first");
}

TEST_CASE("deposed: a cache loses nothing if the successor is cut off before it has answered") {
  for (uint64_t seed = 1; seed <= 4; ++seed) {  // Either of the others may be elected.
    CAPTURE(seed);
    Plan plan = DeposedCache();
    plan.seed = seed;
    Fleet fleet(plan);
    fleet.Form();
    const Seat first = fleet.Leader(0);
    RunAll(fleet, first, {{"MSET", "one", "old", "two", "old"}});
    RunAlone(fleet, first, {{"SET", "one", "lost"}});
    const Seat second = AwaitLeaderBesides(fleet, first);
    RunAll(fleet, second, {{"SET", "three", "new"}});
    fleet.cluster.network.Heal();
    for (int i = 0; i < 500'000 && !fleet.Logged(first, kTakesBack); ++i) fleet.Run(20);
    RunAlone(fleet, second, {{"SET", "two", "lost"}});
    REQUIRE(fleet.Logged(first, kTakesBack));
    REQUIRE_FALSE(fleet.Logged(first, kHasAllKeys));

    const Seat third = AwaitLeaderBesides(fleet, second);
    CHECK(TextOf(Client(fleet.cluster, third).Insist({"MGET", "one", "two", "three"})) ==
          "[old old new]");
    fleet.cluster.network.Heal();
    REQUIRE(fleet.Until([&] { return fleet.Logged(second, kHasAllKeys); }));
    CheckNothingWasCopied(fleet);
  }
}

}  // namespace
}  // namespace sim
