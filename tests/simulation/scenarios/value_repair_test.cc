// A value that some replica has is neither reported as damaged nor evicted.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

void BreakValueFiles(Fleet& fleet, Seat seat) {
  fleet.node(seat).disk_damaged = true;
  fleet.node(seat).disk().set_fault(
      [](std::string_view operation, const std::string& path) -> std::optional<storage::Error> {
        if (operation != "read" || path.find("/values/") == std::string::npos) return std::nullopt;
        return storage::Error{storage::Code::kIo, path + " is unreadable", EIO};
      });
}

TEST_CASE("value repair: commands wait for the only peer that has the value") {
  const std::string value(1000, '.');
  for (const std::string policy : {"noeviction", "allkeys-lru"}) {
    for (const Seat distance : {Seat{1}, Seat{2}}) {
      CAPTURE(policy);
      CAPTURE(distance);
      Fleet fleet({.partitions = 1,
                   .settings = {{"tiering", "yes"},
                                {"maxmemory-policy", policy},
                                {"enable-debug-command", "yes"},
                                {"cluster-features", "all"}}});
      fleet.Form();
      Client(fleet.cluster).Insist({"SET", "key", value});
      for (Seat seat = 1; seat <= 3; ++seat) fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
      fleet.Run(3 * kSecond);

      const Seat leader = fleet.Leader(0);
      const Seat healthy = (leader - 1 + distance) % 3 + 1;
      for (Seat seat = 1; seat <= 3; ++seat) {
        if (seat != healthy) BreakValueFiles(fleet, seat);
      }
      fleet.cluster.network.Isolate(healthy);
      const auto read_after = [&](Time delay) {
        return [&, delay] {
          fleet.Run(delay);
          CHECK(TextOf(Client(fleet.cluster, leader).Insist({"GET", "key"})) == value);
        };
      };
      const auto heal = [&] {
        fleet.Run(2 * kSecond);
        fleet.cluster.network.Heal();
      };
      fleet.cluster.Together({read_after(1), read_after(20 * kMillisecond), heal});
      CHECK(fleet.Logged(leader, "has lost a value"));
    }
  }
}

}  // namespace
}  // namespace sim
