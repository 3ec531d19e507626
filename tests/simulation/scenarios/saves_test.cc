// SAVE answers OK only if it has saved what the node had when it began.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

TEST_CASE("saves: a leader that is deposed and gets a snapshot before its turn fails the save") {
  for (const std::string rdb_save : {"yes", "no"}) {
    CAPTURE(rdb_save);
    Fleet fleet(
        {.traits = {"forwarding"},
         .partitions = 2,
         .logged = false,
         .settings = {{"threads", "1"}, {"tiering", "yes"}, {"rdb-save", rdb_save}, {"save", ""}},
         .limits = {.snapshot_chunk_bytes = 64, .window_bytes = 1 << 10}});
    fleet.Form();
    const Seat seat = fleet.Leader(1);
    const Seat other = seat % 3 + 1;
    REQUIRE(fleet.Ask(seat, {"SAVE"}) == "OK");
    Client(fleet.cluster, seat).Insist({"SET", fleet.KeyOf(1), "acknowledged"});
    // The checkpoint of the first partition waits for the disk to take this value.
    Client(fleet.cluster, seat).Insist({"SET", fleet.KeyOf(0), std::string(1000, '.')});
    fleet.Run(100 * kMillisecond);

    fleet.node(seat).faults.disk_stuck_until = fleet.cluster.now() + 4 * kSecond;
    const auto save = [&] {
      CHECK(TextOf(Client(fleet.cluster, seat).Call({"SAVE"})) ==
            "-ERR partition 1 is being restored on this node");
    };
    const auto depose = [&] {
      fleet.Run(10 * kMillisecond);
      fleet.cluster.network.Isolate(seat);
      REQUIRE(fleet.Until(
          [&] { return fleet.node(other).Leads(1) || fleet.node(other % 3 + 1).Leads(1); }));
      for (int i = 0; i < 100; ++i)
        Client(fleet.cluster, other)
            .Insist({"SET", "{" + fleet.KeyOf(1) + "}" + std::to_string(i), std::string(200, '.')});
      fleet.cluster.network.Heal();
    };
    fleet.cluster.Together({save, depose});
    CHECK(fleet.Logged(seat, "partition 1 receives a snapshot"));
    fleet.Run(20 * kSecond);
    CHECK(fleet.Ask(seat, {"SAVE"}) == "OK");
  }
}

}  // namespace
}  // namespace sim
