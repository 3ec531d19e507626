// CLUSTER DRAIN and CLUSTER UNDRAIN.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

TEST_CASE("drain: it is done when no replica is left, and the node can then go without a move") {
  Fleet fleet({.nodes = 4});
  fleet.Form();
  CHECK(fleet.Ask(3, {"CLUSTER", "DRAIN", "nobody"}) == "-ERR Unknown node nobody");
  REQUIRE(fleet.Tell(3, "DRAIN", 2) == "OK");
  CHECK(fleet.Meta(2).replicas.empty());
  fleet.Kill({2});
  fleet.Start({2});
  fleet.Run(3 * kSecond);
  CHECK(fleet.StateOf(2) == Fleet::State::kDraining);
  CHECK(fleet.Meta(2).replicas.empty());
  CHECK(fleet.Tell(3, "DRAIN", 2) == "OK");
  fleet.moving_max = 0;
  REQUIRE(fleet.Tell(1, "FORGET", 2) == "OK");
  fleet.AwaitState(2, Fleet::State::kRemoved);
  CHECK(fleet.moving_max == 0);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("drain: taken back, the node gets its share, and no later controller moves it again") {
  Fleet fleet({.nodes = 5, .partitions = 15});
  fleet.Form();
  const auto each_controls = [&] {
    for (const auto& next : fleet.cluster.nodes()) {
      fleet.node(fleet.Leader()).TransferLeadership(server::kControlGroup, next->self());
      fleet.Run(kSecond);
      REQUIRE(fleet.Leader() == next->seat());
    }
  };
  each_controls();
  CHECK(fleet.Tell(4, "UNDRAIN", 2) == "-ERR The node is not being drained");
  REQUIRE(fleet.Tell(1, "DRAIN", 2) == "OK");
  REQUIRE(fleet.Tell(4, "UNDRAIN", 2) == "OK");
  fleet.AwaitState(2, Fleet::State::kActive);
  CHECK(fleet.PartitionsOn(2) == 9);
  fleet.Run(kSecond);
  const auto before = fleet.registry().placements;
  each_controls();
  CHECK(fleet.registry().placements == before);
  for (Seat seat = 1; seat <= 5; ++seat)
    CHECK(fleet.Info(seat, "rebalance_replicas_to_move") == "0");
}

TEST_CASE("drain: a client that waits for it hears when it is taken back midway") {
  Fleet fleet({.nodes = 4, .partitions = 12, .settings = {{"rebalance-max-moves", "1"}}});
  fleet.Form();
  fleet.cluster.Spawn([&] {
    fleet.Run(1500 * kMillisecond);
    fleet.Tell(3, "UNDRAIN", 2);
  });
  CHECK(fleet.Tell(1, "DRAIN", 2) == "-ERR The node is not being drained any more");
  fleet.AwaitState(2, Fleet::State::kActive);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("drain: a node that is away is emptied by the others, and empties itself later") {
  Fleet fleet({.nodes = 4});
  fleet.Form();
  fleet.Kill({2});
  fleet.Run(2 * kSecond);
  REQUIRE(fleet.Tell(1, "DRAIN", 2) == "OK");
  fleet.Start({2});
  fleet.AwaitWhole();
  CHECK(fleet.Meta(2).replicas.empty());
  CHECK(fleet.Read() == "first");
}

}  // namespace
}  // namespace sim
