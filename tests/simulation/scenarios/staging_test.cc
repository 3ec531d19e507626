// Large values travel in pieces: from a client, and between partitions.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

TEST_CASE("staging: a client's pieces may repeat, outlast a failover, and expire") {
  Fleet fleet({.partitions = 1});
  fleet.Form();
  const auto ask = [&](const Words& command) { return Client(fleet.cluster).Insist(command).text; };
  const std::string head("\0ab", 3);  // A string without a deadline.
  for (const char* id : {"1", "1", "2"})
    CHECK(ask({"RESTORE.PIECE", "k", id, "0", "5", head}) == "3");
  CHECK(ask({"RESTORE.PIECE", "other", "1", "3", "5", "cd"}) == "0");
  CHECK(ask({"RESTORE.FINISH", "k", "1", "5"}) == "0");
  CHECK(fleet.Ask(fleet.Leader(0), {"RESTORE.PIECE", "k", "3", "0", "0", "\xff"}) ==
        "-ERR Bad data format");
  fleet.Kill({fleet.Leader(0)});
  fleet.StartStopped();
  CHECK(ask({"RESTORE.PIECE", "k", "1", "3", "5", "cd"}) == "5");
  CHECK(ask({"EXISTS", "k"}) == "0");
  CHECK(ask({"RESTORE.FINISH", "k", "1", "5"}) == "1");
  CHECK(ask({"GET", "k"}) == "abcd");
  fleet.Run(35 * kSecond);
  CHECK(ask({"RESTORE.PIECE", "k", "2", "3", "5", "cd"}) == "0");
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("staging: a value above partition-size-max causes no split until it is complete") {
  Fleet fleet({.nodes = 1, .partitions = 1, .settings = {{"partition-size-max", "1mb"}}});
  fleet.Form();
  REQUIRE(fleet.Ask(1, {"CLUSTER", "PARTITIONS", "AUTO"}) == "OK");
  const auto ask = [&](const Words& command) { return Client(fleet.cluster).Insist(command).text; };
  const std::string piece(200'000, '\0');  // The first byte begins a string without a deadline.
  for (size_t offset = 0; offset < 2'000'000; offset += piece.size()) {
    REQUIRE(ask({"RESTORE.PIECE", "k", "1", std::to_string(offset), "2000000", piece}) ==
            std::to_string(offset + piece.size()));
    fleet.Run(2 * kSecond);
  }
  CHECK(fleet.registry().map.partitions() == 1);
  CHECK(ask({"RESTORE.FINISH", "k", "1", "2000000"}) == "1");
  CHECK(fleet.Until([&] { return fleet.registry().map.partitions() > 1; }));
  CHECK(ask({"STRLEN", "k"}) == "1999999");
}

TEST_CASE("staging: with tiering, pieces do not raise what the other values count for") {
  Fleet fleet(
      {.nodes = 1,
       .partitions = 1,
       .settings = {{"tiering", "yes"}, {"maxmemory", "32mb"}, {"partition-size-max", "4mb"}}});
  fleet.Form();
  const auto ask = [&](const Words& command) { return Client(fleet.cluster).Insist(command).text; };
  for (int number = 0; number < 30; ++number)
    REQUIRE(ask({"SET", std::to_string(number), std::string(50'000, 'v')}) == "OK");
  REQUIRE(fleet.Ask(1, {"CLUSTER", "PARTITIONS", "AUTO"}) == "OK");
  fleet.Run(20 * kSecond);
  REQUIRE(fleet.registry().map.partitions() == 1);
  const std::string piece(400'000, '\0');
  for (size_t offset = 0; offset < 4'000'000; offset += piece.size()) {
    REQUIRE(ask({"RESTORE.PIECE", "k", "1", std::to_string(offset), "4000000", piece}) ==
            std::to_string(offset + piece.size()));
    fleet.Run(4 * kSecond);
  }
  CHECK(fleet.registry().map.partitions() == 1);
}

TEST_CASE("staging: a full store splits") {
  Fleet fleet({.partitions = 1, .settings = {{"maxmemory", "4mb"}}});
  fleet.Form();
  const std::string value(4000, 'v');
  Client client(fleet.cluster);
  for (int key = 0; !IsError(client.Call({"SET", std::to_string(key), value}));)
    REQUIRE(++key < 2000);
  CHECK(client.Insist({"CLUSTER", "PARTITIONS", "2"}).text == "OK");
  REQUIRE(
      fleet.Until([&] { return fleet.registry().map.SlotsOf(1).size() > 7000; }, 300 * kSecond));
  CHECK(fleet.Read() == "first");
}

}  // namespace
}  // namespace sim
