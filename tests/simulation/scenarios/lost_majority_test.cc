// Clusters that lose the majority of their control group, or of a partition, for good.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

std::string GiveUpAt(Fleet& fleet, Seat asked, const Fleet::Seats& gone) {
  Words command = {"CLUSTER", "FORGET"};
  for (const Seat seat : gone) command.push_back(fleet.Name(seat));
  command.emplace_back("FORCE");
  return fleet.Ask(asked, command);
}

TEST_CASE("majority: the control group recovers when all its members are back") {
  Fleet fleet({.keeps_data = false});
  fleet.Form();
  SUBCASE("two with empty disks") {
    for (Seat seat = 1; seat <= 2; ++seat) fleet.Replace(seat);
  }
  SUBCASE("two without their logs") {
    for (Seat seat = 1; seat <= 2; ++seat) fleet.LoseLog(seat, 0);
  }
  fleet.AwaitWhole();
  CHECK(fleet.SeatOf(fleet.registry().control.recreated) == 3);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("majority: a replica that has missed a move does not wait for the wiped one") {
  Fleet fleet({.nodes = 4, .partitions = 1, .logged = false, .keeps_data = false});
  fleet.Form();
  const std::vector<raft::NodeId> replicas = fleet.registry().placements[0].replicas;
  const Seat drained = fleet.SeatOf(replicas[1]);
  const Seat lagging = fleet.SeatOf(replicas[2]);
  fleet.cluster.network.Isolate(lagging);
  fleet.Tell(fleet.SeatOf(replicas[0]), "DRAIN", drained);
  REQUIRE(fleet.Until([&] { return fleet.node(drained).replica(0) == nullptr; }));
  fleet.Run(kSecond);
  for (Seat seat = 1; seat <= 4; ++seat) {
    if (seat != drained && seat != lagging) fleet.node(seat).LosePower();
  }
  fleet.cluster.network.ResetConnections(lagging);
  fleet.cluster.network.Heal();
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("majority: a survivor does not wait for a replica that has missed its own removal") {
  Fleet fleet({.nodes = 4, .partitions = 1, .logged = false, .keeps_data = false});
  fleet.Form();
  const std::vector<raft::NodeId> replicas = fleet.registry().placements[0].replicas;
  const Seat survivor = fleet.SeatOf(replicas[0]);
  const Seat removed = fleet.SeatOf(replicas[2]);
  fleet.cluster.network.Isolate(removed);
  fleet.Run(2 * kSecond);
  fleet.Tell(survivor, "DRAIN", removed);
  fleet.Run(3 * kSecond);
  for (Seat seat = 1; seat <= 4; ++seat) {
    if (seat != survivor && seat != removed) fleet.node(seat).LosePower();
  }
  fleet.Run(kSecond);
  REQUIRE(fleet.node(removed).replica(0) != nullptr);
  fleet.cluster.network.ResetConnections(removed);
  fleet.cluster.network.Heal();
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("majority: a former holder that returns late gets time to announce the only copy") {
  Fleet fleet({.nodes = 4, .partitions = 1, .logged = false, .keeps_data = false});
  fleet.Form();
  const std::vector<raft::NodeId> replicas = fleet.registry().placements[0].replicas;
  const Seat holder = fleet.SeatOf(replicas[2]);
  fleet.cluster.network.Isolate(holder);
  fleet.node(holder).Pause(25 * kSecond);
  auto& faults = fleet.node(holder).disk().faults();
  faults.no_space_to_create = faults.no_space_to_write = true;  // So it cannot take the placement.
  fleet.Run(2 * kSecond);
  const Seat leader = fleet.Leader(0);
  fleet.node(leader).faults.store_error_percent = 100;  // So the move leaves no checkpoint.
  fleet.Tell(leader, "DRAIN", holder);
  fleet.Run(3 * kSecond);
  fleet.node(leader).faults.store_error_percent = 0;
  for (Seat seat = 1; seat <= 4; ++seat) {
    if (seat != holder) fleet.node(seat).LosePower();
  }
  fleet.StartStopped();
  fleet.Run(20 * kSecond);
  fleet.cluster.network.ResetConnections(holder);
  fleet.cluster.network.Heal();
  fleet.Run(2 * kSecond);
  faults.no_space_to_create = faults.no_space_to_write = false;
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

// The replica of `survivor` is moving to `target`, whose new replica stays empty.
struct StalledMove {
  explicit StalledMove(bool has_checkpoint) {
    fleet.Form();
    const std::vector<raft::NodeId> replicas = fleet.registry().placements[0].replicas;
    leader = fleet.SeatOf(replicas[0]);
    follower = fleet.SeatOf(replicas[1]);
    survivor = fleet.SeatOf(replicas[2]);
    target = 1 + 2 + 3 + 4 - leader - follower - survivor;
    REQUIRE(fleet.Leader(0) == leader);
    if (has_checkpoint) CHECK(fleet.Ask(leader, {"SAVE"}) == "OK");
    fleet.cluster.network.Cut(leader, target);
    fleet.Tell(follower, "DRAIN", survivor);
    REQUIRE(fleet.Until([&] { return fleet.node(target).replica(0) != nullptr; }));
    CHECK(fleet.Ask(leader, {"SET", "late", "written"}) == "OK");
    fleet.Run(3 * kSecond);
    REQUIRE(fleet.node(survivor).replica(0) != nullptr);
  }

  void LoseOtherVoters() {
    fleet.Kill({leader, follower});
    fleet.cluster.network.ResetConnections(leader);
    fleet.cluster.network.Heal();
  }

  void CheckKeys() {
    fleet.AwaitWhole();
    CHECK(fleet.Read() == "first");
    CHECK(TextOf(Client(fleet.cluster).Insist({"GET", "late"})) == "written");
  }

  Fleet fleet{{.nodes = 4, .partitions = 1, .logged = false, .keeps_data = false}};
  Seat leader = 0;
  Seat follower = 0;
  Seat survivor = 0;
  Seat target = 0;
};

TEST_CASE("majority: a replica that is moving away survives the loss of the other voters") {
  for (const Time away : {Time{0}, 9 * kSecond}) {
    for (const bool has_checkpoint : {false, true}) {
      CAPTURE(away);
      CAPTURE(has_checkpoint);
      StalledMove move(has_checkpoint);
      move.LoseOtherVoters();
      if (has_checkpoint) move.fleet.node(move.target).LosePower();
      move.fleet.Run(away);
      move.fleet.StartStopped();
      move.CheckKeys();
    }
  }
}

TEST_CASE("majority: FORCE does not announce the loss of keys that an outgoing replica has") {
  StalledMove move(/*has_checkpoint=*/false);
  move.LoseOtherVoters();
  move.fleet.Run(9 * kSecond);
  const std::string loss = GiveUpAt(move.fleet, move.target, {move.leader, move.follower});
  CHECK_MESSAGE(loss.find("may lose their latest writes") != std::string::npos, loss);
  move.CheckKeys();
}

TEST_CASE("majority: a survivor with uncommitted writes continues after a failed checkpoint") {
  Fleet fleet({.partitions = 1,
               .logged = false,
               .settings = {{"stop-writes-on-bgsave-error", "no"}},
               .keeps_data = false});
  fleet.Form();
  const Seat survivor = fleet.Leader(0);
  fleet.cluster.network.Isolate(survivor);
  fleet.node(survivor).faults.store_error_percent = 100;
  fleet.node(survivor).StartCheckpoint(0);
  CHECK(fleet.Ask(survivor, {"SET", "uncommitted", "1"}) != "OK");
  REQUIRE(fleet.Until([&] { return fleet.Logged(survivor, "checkpoint failed"); }));
  fleet.node(survivor).faults.store_error_percent = 0;
  fleet.Kill({survivor % 3 + 1, (survivor + 1) % 3 + 1});
  fleet.cluster.network.ResetConnections(survivor);
  fleet.cluster.network.Heal();
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

// With Plan::keeps_data, a group that restarts without its majority is a violation.
TEST_CASE("majority: all groups wait for a member that is only away") {
  Fleet fleet({.settings = {{"threads", "2"}}});
  fleet.Form();
  const uint64_t revision = fleet.registry().revision;
  fleet.Kill({2});
  fleet.Run(2 * kSecond);
  fleet.Write("second");
  fleet.Replace(1);
  fleet.Run(20 * kSecond);
  CHECK(fleet.registry().revision == revision);
  fleet.Start({2});
  fleet.AwaitWhole();
  CHECK(server::EpochOf(fleet.registry().revision) == 0);
  CHECK(fleet.Read() == "second");
}

TEST_CASE("majority: an operator continues from the survivor, and the others return in vain") {
  Fleet fleet({.nodes = 5, .keeps_data = false});
  fleet.Form(/*spare=*/2);
  CHECK(GiveUpAt(fleet, 3, {1}).find("is connected") != std::string::npos);
  fleet.Kill({1, 2});
  fleet.Run(kSecond);
  CHECK(GiveUpAt(fleet, 3, {1, 2}).find("has not been out of reach") != std::string::npos);
  fleet.Run(7 * kSecond);
  const std::set names = {fleet.Name(1), fleet.Name(2)};
  CHECK(fleet.Tell(3, "FORGET", 1).find(*names.begin() + " " + *names.rbegin() + " FORCE") !=
        std::string::npos);
  CHECK(GiveUpAt(fleet, 3, {1}).find("name them too: " + fleet.Name(2)) != std::string::npos);
  CHECK(GiveUpAt(fleet, 3, {1, 2}) ==
        "OK 4 of 4 partitions (0 1 2 3) may lose their latest writes; the latest changes to users, "
        "passwords and functions may be lost");
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
  fleet.Write("second");

  const server::Registry alone = fleet.registry();
  fleet.Start({1, 2});
  fleet.Run(5 * kSecond);
  CHECK(fleet.registry() == alone);
  CHECK(fleet.node(1).replicas().empty());
  CHECK(fleet.Meta(1).replicas.size() == 5);  // They may hold writes that the survivor lacks.
  CHECK(Client(fleet.cluster, 1).Call({"GET", fleet.KeyOf(0)}).text == "second");
  fleet.Start({4, 5});
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "second");
}

TEST_CASE("majority: a cluster of two continues without the only voter of its control group") {
  Fleet fleet({.nodes = 2, .keeps_data = false});
  fleet.Form();
  const Seat voter = fleet.Leader();
  fleet.Kill({voter});
  fleet.Run(6 * kSecond);
  CHECK(GiveUpAt(fleet, 3 - voter, {voter}).starts_with("OK"));
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("majority: FORGET refuses what it cannot move, and FORCE gives those data up") {
  uint32_t copies = 0;
  for (const char* loss : {"lose all keys", "may lose their latest writes", "nothing is lost"}) {
    Fleet fleet({.replicas = ++copies, .keeps_data = false});
    CAPTURE(copies);
    fleet.Form();
    fleet.Kill({3});
    fleet.Run(6 * kSecond);
    if (copies < 3) CHECK(fleet.Tell(1, "FORGET", 3).find(loss) != std::string::npos);
    CHECK(GiveUpAt(fleet, 1, {3}).ends_with(loss));
    fleet.AwaitWhole();
    CHECK(server::EpochOf(fleet.registry().revision) == 0);
    CHECK(fleet.Read() == (copies == 1 ? "first nil" : "first"));
  }
}

// Fleet checks that no revision has two texts.
TEST_CASE("majority: amid crashes, lost disks and returning nodes there is one control group") {
  for (const uint64_t seed : Seeds(4)) {
    CAPTURE(seed);
    Fleet fleet({.seed = seed,
                 .nodes = 3 + seed % 3,
                 .partitions = 2,
                 .network = {.drop_ppm = 5000},
                 .keeps_data = false});
    fleet.Form();
    Random& random = fleet.cluster.random;
    for (int round = 0; round < 6; ++round) {
      Fleet::Seats down;
      for (Seat seat = 1; seat <= fleet.cluster.plan.nodes; ++seat) {
        NodeMachine& node = fleet.node(seat);
        const uint64_t dice = random.Below(10);
        if (!node.running()) {
          if (dice < 3 || seat == 1) node.Start();
        } else if (dice == 0) {
          node.disk().LosePowerAfter(random.Between(1, 30));
        } else if (dice < 7 && seat != 1) {
          dice < 4 ? node.Kill() : fleet.Replace(seat);
        }
        if (!node.running() && fleet.registry().IsMember(fleet.Name(seat))) down.push_back(seat);
      }
      fleet.Run(fleet.cluster.Between(4 * kSecond, 8 * kSecond));
      if (!down.empty()) GiveUpAt(fleet, 1, down);
      fleet.cluster.Think(kSecond);
    }
    for (const auto& node : fleet.cluster.nodes()) node->Repair();
    fleet.StartStopped();
    fleet.AwaitWhole();
    fleet.Write("second");
  }
}

// With `appendfsync everysec`, a node that loses power loses its replicas of the partitions.
TEST_CASE("membership: when a majority is lost the one that reaches furthest goes on") {
  for (uint64_t variant = 0; variant < 9; ++variant) {
    CAPTURE(variant);
    Fleet fleet({.partitions = 2, .synced = false, .keeps_data = false});
    fleet.Form();
    fleet.Kill({1});
    fleet.Write("second");
    fleet.Run(2 * kSecond);
    fleet.Kill({2, 3});
    const Seat intact = variant % 3;  // None, the one that is behind, or the furthest.
    for (Seat seat = 1; seat <= 2; ++seat) {
      if (seat != intact) fleet.node(seat).LosePower();
    }
    const auto before = fleet.registry().placements;
    fleet.Start({1, 2});
    fleet.Run(7 * kSecond);
    CHECK(fleet.registry().placements == before);  // Recovery waits for every node's report.
    fleet.Replace(3);
    REQUIRE(fleet.Until([&] { return fleet.registry().placements != before; }));
    fleet.node(2).disk().LosePowerAfter(variant / 3 * (variant + 4));
    fleet.Run(2 * kSecond);
    fleet.node(2).Repair();
    fleet.StartStopped();
    fleet.AwaitWhole();
    CHECK(fleet.Read() == "second");
  }
}

TEST_CASE("membership: a cluster without logs starts empty when all nodes have restarted") {
  Fleet fleet({.logged = false, .keeps_data = false});
  fleet.Form();
  fleet.Kill({1, 2, 3});
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "nil");
}

TEST_CASE("membership: a partition all of whose disks are gone begins empty") {
  Fleet fleet({.nodes = 5, .replicas = 2, .keeps_data = false});
  fleet.Form();
  for (const raft::NodeId home : fleet.registry().NodesOf(0)) fleet.Replace(fleet.SeatOf(home));
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first nil");
}

}  // namespace
}  // namespace sim
