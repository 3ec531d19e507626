// A value that some replica has is neither reported as damaged nor evicted.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

const std::string kValue(1000, '.');

Plan TieredPlan(const std::string& policy) {
  return {.partitions = 1,
          .settings = {{"tiering", "yes"},
                       {"maxmemory-policy", policy},
                       {"enable-debug-command", "yes"},
                       {"cluster-features", "all"}}};
}

// Each call makes a new value file on every node.
void WriteCold(Fleet& fleet, const std::string& key, const std::string& value) {
  Client(fleet.cluster).Insist({"SET", key, value});
  for (Seat seat = 1; seat <= 3; ++seat) fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
  fleet.Run(3 * kSecond);
}

// The node can never again read the value files that it has now.
void BreakValueFiles(Fleet& fleet, Seat seat) {
  fleet.node(seat).disk_damaged = true;
  SimulatedDisk& disk = fleet.node(seat).disk();
  disk.set_fault([paths = disk.Paths()](std::string_view operation,
                                        const std::string& path) -> std::optional<storage::Error> {
    if (operation != "read" || path.find("/values/") == std::string::npos ||
        std::ranges::count(paths, path) == 0)
      return std::nullopt;
    return storage::Error{storage::Code::kIo, path + " is unreadable", EIO};
  });
}

// The only follower that can read the value is away for two seconds.
void CheckReadsWait(Fleet& fleet, Seat distance) {
  WriteCold(fleet, "key", kValue);
  const Seat leader = fleet.Leader(0);
  const Seat healthy = (leader - 1 + distance) % 3 + 1;
  for (Seat seat = 1; seat <= 3; ++seat) {
    if (seat != healthy) BreakValueFiles(fleet, seat);
  }
  fleet.cluster.network.Isolate(healthy);
  const auto read_after = [&](Time delay) {
    return [&, delay] {
      fleet.Run(delay);
      CHECK(TextOf(Client(fleet.cluster, leader).Insist({"GET", "key"})) == kValue);
    };
  };
  const auto heal = [&] {
    fleet.Run(2 * kSecond);
    fleet.cluster.network.Heal();
  };
  fleet.cluster.Together({read_after(1), read_after(20 * kMillisecond), heal});
  CHECK(fleet.Logged(leader, "has lost a value"));
}

TEST_CASE("value repair: commands wait for the only peer that has the value") {
  for (const std::string policy : {"noeviction", "allkeys-lru"}) {
    for (const Seat distance : {Seat{1}, Seat{2}}) {
      CAPTURE(policy);
      CAPTURE(distance);
      Fleet fleet(TieredPlan(policy));
      fleet.Form();
      CheckReadsWait(fleet, distance);
    }
  }
}

TEST_CASE("value repair: commands wait again if a lost value is written and damaged again") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  WriteCold(fleet, "key", kValue);
  for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
  const Reply reply = Client(fleet.cluster).Insist({"GET", "key"});
  REQUIRE(reply.text.substr(0, 24) == "ERR The value is damaged");
  CheckReadsWait(fleet, /*distance=*/1);
}

TEST_CASE("value repair: values that are lost everywhere hold up no other, and are reported") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  Words read_all = {"MGET"};
  for (const char byte : {'a', 'b', 'c', 'd', 'e'}) {  // More than a partition fetches at once.
    read_all.push_back(std::string("{lost}") + byte);
    WriteCold(fleet, read_all.back(), std::string(900'000, byte));
  }
  for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
  WriteCold(fleet, "intact", kValue);
  const auto read_lost = [&] {
    const Reply reply = Client(fleet.cluster).Insist(read_all);
    CHECK(reply.text.substr(0, 24) == "ERR The value is damaged");
  };
  const auto read_intact = [&] {
    fleet.Run(kSecond);
    const Time began = fleet.cluster.now();
    CHECK(Client(fleet.cluster).Insist({"GET", "intact"}).text == kValue);
    CHECK(fleet.cluster.now() - began < kSecond);
  };
  fleet.cluster.Together({read_lost, read_intact});
  CheckReadsWait(fleet, /*distance=*/1);
}

TEST_CASE("value repair: a lost value is reported while other keys with that value are read") {
  constexpr int kOtherKeys = 40;
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  WriteCold(fleet, "lost", kValue);
  for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
  for (int i = 1; i < kOtherKeys; ++i)
    Client(fleet.cluster).Insist({"SET", std::to_string(i), kValue});
  WriteCold(fleet, "0", kValue);
  int reads = 0;
  const auto read_lost = [&] {
    const Reply reply = Client(fleet.cluster).Insist({"GET", "lost"});
    CHECK(reply.text.substr(0, 24) == "ERR The value is damaged");
    CHECK(reads < kOtherKeys);
  };
  const auto read_others = [&] {
    for (; reads < kOtherKeys; ++reads) {
      fleet.Run(kSecond);
      CHECK(Client(fleet.cluster).Insist({"GET", std::to_string(reads)}).text == kValue);
    }
  };
  fleet.cluster.Together({read_lost, read_others});
}

}  // namespace
}  // namespace sim
