// Replicas that lose their state or their disk, and how they return.
#include "tests/simulation/memory_store.h"
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

// Partition 1 has a log of its own.
Plan TwoLogs() { return {.partitions = 2, .settings = {{"threads", "2"}}}; }

TEST_CASE("membership: a lost replica comes back under a new generation, the others stay") {
  Fleet fleet(TwoLogs());
  fleet.Form();
  for (const int generation : {1, 2}) {
    fleet.LoseLog(2, 1);
    fleet.AwaitWhole();
    CHECK(server::GenerationOf(fleet.ReplicaOn(2, 1)) == generation);
    CHECK(server::GenerationOf(fleet.ReplicaOn(2, 0)) == 0);
  }
  fleet.LoseLog(3, 0);
  fleet.AwaitWhole();
  CHECK(server::GenerationOf(fleet.ReplicaOn(3, server::kControlGroup)) == 1);
  CHECK(fleet.Read() == "first");
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("membership: a node that restarts cleanly does not trust again what it had lost") {
  Fleet fleet(TwoLogs());
  fleet.Form();
  fleet.cluster.network.Isolate(2);
  fleet.LoseLog(2, 1);
  fleet.Run(2 * kSecond);
  fleet.Shutdown(2);
  fleet.Start({2});
  fleet.Run(2 * kSecond);
  CHECK(fleet.node(2).replica(1) == nullptr);
  CHECK(fleet.node(2).replica(0) != nullptr);
  fleet.cluster.network.Heal();
  fleet.AwaitWhole();
}

TEST_CASE("membership: while a group has no leader none of its replicas is given up") {
  Fleet fleet(TwoLogs());
  fleet.Form();
  const auto before = fleet.registry().placements;
  fleet.Kill({2, 3});
  fleet.Run(2 * kSecond);
  fleet.LoseLog(2, 1);
  fleet.Run(15 * kSecond);
  CHECK(fleet.registry().placements == before);
  fleet.Start({3});
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("membership: a crash at any save or wipe finds its way back") {
  for (uint64_t change = 1, crashes = 1; crashes != 0; ++change) {
    CAPTURE(change);
    Fleet fleet(TwoLogs());
    crashes = 0;
    const auto crash_before = [&](const std::function<bool()>& done) {
      const uint64_t boots = fleet.node(2).boots();
      fleet.node(2).disk().LosePowerAfter(change);
      REQUIRE(fleet.Until([&] {
        fleet.StartStopped();
        return done();
      }));
      fleet.node(2).Repair();
      crashes += fleet.node(2).boots() - boots;
    };
    crash_before([&] { return fleet.IsWhole(); });
    fleet.Write("first");
    fleet.LoseLog(2, 1);
    crash_before([&] { return fleet.IsWhole(); });
    REQUIRE(fleet.Until([&] { return fleet.Tell(1, "FORGET", 2) == "OK"; }));
    crash_before([&] {
      return fleet.StateOf(2) == Fleet::State::kRemoved && fleet.Meta(2).replicas.empty();
    });
    CHECK(fleet.Read() == "first");
  }
}

TEST_CASE("membership: a failed log is replaced, though it has records of a replica that left") {
  Fleet fleet({.nodes = 4});
  fleet.Form(/*spare=*/1);
  fleet.Start({4});
  fleet.AwaitWhole();
  fleet.Shutdown(1);
  fleet.Start({1});
  fleet.AwaitWhole();
  fleet.node(1).disk_damaged = true;
  fleet.node(1).disk().faults().write_errors = 1;
  fleet.Write("second");
  REQUIRE(fleet.Until([&] { return fleet.Logged(1, "log of shard 0 failed"); }));
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "second");
}

TEST_CASE("membership: a node without replicas replaces its failed log") {
  Fleet fleet({.nodes = 6, .partitions = 1});
  fleet.Form();
  Seat spare = 1;
  while (!fleet.node(spare).replicas().empty()) ++spare;
  NodeMachine& node = fleet.node(spare);
  fleet.Kill({spare});
  node.disk_damaged = true;
  REQUIRE(node.disk().LoseFile(".dat"));  // So it has to write a segment.
  node.disk().set_fault(
      [](std::string_view operation, const std::string& path) -> std::optional<storage::Error> {
        if (operation != "write" || path.find("/wal/") == std::string::npos) return std::nullopt;
        return storage::Error{storage::Code::kIo, path + " is broken", EIO};
      });
  fleet.Start({spare});
  REQUIRE(fleet.Until([&] { return fleet.Logged(spare, "cannot be re-created"); }));
  node.disk().set_fault(nullptr);
  CHECK(fleet.Until([&] { return fleet.Logged(spare, "log of shard 0 begins anew"); }));
}

// Fleet checks that no node has two votes.
TEST_CASE("membership: a lost replica does not vote beside its successor while the factor rises") {
  Fleet fleet({.nodes = 4, .partitions = 1, .logged = false});
  fleet.Form();
  Seat spare = 1;
  while (fleet.PartitionsOn(spare) != 0) ++spare;
  const Seat leader = fleet.Leader(0);
  const Seat victim = fleet.SeatOf(fleet.registry().NodesOf(0).back());
  fleet.node(spare).disk().faults().no_space_to_create = true;  // Its new replica cannot start.
  REQUIRE(fleet.Ask(leader, {"CLUSTER", "REPLICATION-FACTOR", "4"}) == "OK");
  REQUIRE(fleet.Until([&] { return fleet.PartitionsOn(spare) == 1; }));
  fleet.Kill({victim});
  fleet.Start({victim});
  fleet.Run(5 * kSecond);
  REQUIRE(server::GenerationOf(fleet.ReplicaOn(victim, 0)) == 1);
  fleet.Kill({victim});
  fleet.Write("second");
}

TEST_CASE("snapshots: a replica without a log is restored from many chunks while a client writes") {
  Fleet fleet({.partitions = 1,
               .logged = false,
               .limits = {.snapshot_chunk_bytes = 500, .window_bytes = 128 << 10},
               .network = {.drop_ppm = 5000, .delay_max = 3000}});
  fleet.Form();
  const std::string value(8000, 'v');
  fleet.Write(value);
  Client client(fleet.cluster);
  for (Seat seat = 1; seat <= 3; ++seat) {
    const size_t snapshots = fleet.node(seat).store().ingested();
    fleet.Kill({seat});
    fleet.Start({seat});
    REQUIRE(fleet.Until([&] {
      client.Insist({"INCR", "load"});
      return fleet.IsWhole();
    }));
    CHECK(fleet.node(seat).store().ingested() > snapshots);
  }
  CHECK(fleet.Read() == value);
}

TEST_CASE("checkpoints: a slow one that fails refuses writes for about as long as it took") {
  Fleet fleet({.nodes = 1, .partitions = 1});
  fleet.Form();
  NodeMachine& node = fleet.node(1);
  node.faults = {.disk_stuck_until = fleet.cluster.now() + 10 * kSecond,
                 .store_error_percent = 100};
  node.StartCheckpoint(0);
  fleet.Run(11 * kSecond);
  CHECK(fleet.Ask(1, {"SET", "key", "value"}).starts_with("-MISCONF"));
  node.Repair();
  fleet.Run(13 * kSecond);
  CHECK(fleet.Ask(1, {"SET", "key", "value"}) == "OK");
}

}  // namespace
}  // namespace sim
