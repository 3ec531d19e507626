// Clusters that form, and members that come, go and are replaced.
#include <algorithm>

#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

TEST_CASE("cluster: three nodes that see each other form one, once") {
  Fleet fleet({});
  fleet.Form();
  const uint64_t writes = fleet.node(1).disk().counts().writes;
  const server::Registry formed = fleet.registry();
  fleet.Run(10 * kSecond);
  CHECK(fleet.registry() == formed);
  CHECK(formed.protocol_version == server::kProtocolVersion);
  CHECK(fleet.node(1).disk().counts().writes == writes);
  for (const auto& replica : fleet.Meta(1).replicas) CHECK(replica.founders.size() == 3);
}

TEST_CASE("cluster: a new node that knows only a follower of the control group is admitted") {
  Fleet fleet({.nodes = 4});
  for (const Seat seat : {1, 2, 3})
    fleet.node(seat).settings["seeds"] = "10.0.1.1:17000,10.0.1.2:17000,10.0.1.3:17000";
  fleet.Form(/*spare=*/1);
  const Seat follower = fleet.Leader() % 3 + 1;
  fleet.node(4).settings["seeds"] = "10.0.1." + std::to_string(follower) + ":17000";
  fleet.Start({4});
  CHECK(fleet.Until([&] { return fleet.registry().nodes.size() == 4; }, 10 * kSecond));
}

TEST_CASE("cluster: it forms on a bad network, even if its proposer dies after writing it down") {
  for (const uint64_t seed : Seeds(6)) {
    CAPTURE(seed);
    Fleet fleet(
        {.seed = seed, .partitions = 1, .network = {.drop_ppm = 100'000, .late_ppm = 20'000}});
    fleet.StartStopped();
    REQUIRE(fleet.cluster.WaitUntil([&] { return !fleet.registry().nodes.empty(); }, 60 * kSecond));
    for (const auto& node : fleet.cluster.nodes()) {
      if (node->registry()) node->LosePower();
    }
    fleet.cluster.Think(5 * kSecond);
    fleet.StartStopped();
    fleet.AwaitWhole();
  }
}

TEST_CASE("cluster: fewer nodes than expected form none, and the last one completes it") {
  Fleet fleet({});
  fleet.Start({1, 2});
  fleet.Run(6 * kSecond);
  CHECK(fleet.registry().nodes.empty());
  CHECK(fleet.Logged(1, "not formed: 2 of the 3 nodes of bootstrap-expect are here"));
  fleet.Start({3});
  fleet.AwaitWhole();
}

TEST_CASE("cluster: a newcomer forms none where there is one, and is taken in") {
  Fleet fleet({.nodes = 4, .settings = {{"bootstrap-expect", "3"}}});
  fleet.Form(/*spare=*/1);
  fleet.Start({4});
  fleet.AwaitState(4, Fleet::State::kActive);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("cluster: a drained node hands no leadership to a newcomer whose port is closed") {
  uint32_t replicas = 3;
  SUBCASE("a leader that is to be removed hands over to another replica") {}
  SUBCASE("a leader without another replica waits") { replicas = 1; }
  std::string drained;
  Fleet fleet({.nodes = 4, .partitions = 16, .replicas = replicas});
  fleet.Form(/*spare=*/1);
  const Seat controller = fleet.Leader();
  const Seat leaving = controller % 3 + 1;
  fleet.Start({4});
  // It keeps its port closed until the control group's leader has sent it the users.
  REQUIRE(fleet.cluster.WaitUntil([&] { return fleet.node(4).registry().has_value(); }, kSecond));
  fleet.cluster.network.Hold(4, controller, 3 * kSecond);
  fleet.cluster.Spawn([&] { drained = fleet.Tell(controller, "DRAIN", leaving); });
  const auto leads = [&] {
    return std::ranges::any_of(fleet.node(4).replicas(),
                               [&](const auto& held) { return fleet.node(4).Leads(held.first); });
  };
  const auto accepts = [&] { return fleet.cluster.network.Accepts(fleet.cluster.AddressOf(4)); };
  const auto votes = [](const auto& held) {
    const server::PartitionHost& host = *held.second.host;
    return held.first != server::kControlGroup && host.partition().started() &&
           host.core().configuration().IsVoter(ReplicaIdOf(host));
  };
  bool voted = false;
  REQUIRE(fleet.Until([&] {
    voted = voted || std::ranges::any_of(fleet.node(4).replicas(), votes);
    return leads() || accepts();
  }));
  REQUIRE(accepts());
  CHECK(voted);
  if (replicas > 1) CHECK(fleet.Logged(leaving, "hands over before it is removed"));
  REQUIRE(fleet.Until([&] { return !drained.empty(); }));
  CHECK(drained == "OK");
  fleet.AwaitState(leaving, Fleet::State::kDraining);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("membership: two clusters that meet stay apart") {
  Fleet fleet({.nodes = 2});
  fleet.Form();
  // The checks spare the seats above the plan's.
  for (Seat seat = 3; seat <= 4; ++seat) {
    fleet.node(seat).settings = {{"seeds", "10.0.1.1:17000,10.0.1.3:17000,10.0.1.4:17000"}};
    fleet.cluster.network.CutBoth(1, seat);
    fleet.Start({seat});
  }
  CHECK(TextOf(Client(fleet.cluster, 3).Insist({"GETSET", fleet.KeyOf(0), "other"})) == "nil");
  fleet.cluster.network.Heal();
  fleet.Run(10 * kSecond);
  for (Seat seat = 1; seat <= 4; ++seat) CHECK(fleet.Info(seat, "cluster_known_nodes") == "2");
  CHECK(Client(fleet.cluster, 3).Insist({"GET", fleet.KeyOf(0)}).text == "other");
  CHECK(fleet.Read() == "first");
}

// The last node has the stable name of node 2.
void FormBesideNamesake(Fleet& fleet) {
  for (const Seat seat : {Seat{2}, fleet.cluster.plan.nodes})
    fleet.node(seat).settings["cluster-announce-hostname"] = "twin.test";
  fleet.Form(/*spare=*/1);
}

TEST_CASE("membership: a node with an empty disk takes the place of its namesake") {
  Fleet fleet({.nodes = 5});
  FormBesideNamesake(fleet);
  const server::Registry before = fleet.registry();
  fleet.Kill({2});
  fleet.Start({5});
  fleet.Run(4900 * kMillisecond);
  CHECK(fleet.StateOf(2) == Fleet::State::kActive);
  fleet.Run(600 * kMillisecond);
  CHECK(fleet.StateOf(2) == Fleet::State::kRemoved);
  fleet.AwaitWhole();
  fleet.Start({2});
  fleet.Run(5 * kSecond);
  CHECK(fleet.Meta(2).replicas.empty());
  for (const uint32_t group : {0U, 1U, 2U, 3U, server::kControlGroup}) {
    for (const raft::NodeId replica : before.PlacementOf(group)->replicas) {
      const Seat seat = fleet.SeatOf(replica);
      CHECK((seat == 2 ? fleet.ReplicaOn(5, group) != raft::kNobody
                       : fleet.ReplicaOn(seat, group) == replica));
    }
  }
  CHECK(fleet.Read() == "first");
}

// The leader has just begun to send its snapshot to an empty replica.
struct RefillWithoutLogs {
  RefillWithoutLogs() {
    fleet.Form();
    leader = fleet.Leader(0);
    refilled = leader % 3 + 1;
    fleet.Replace(refilled);
    REQUIRE(fleet.Until([&] { return fleet.Logged(leader, "partition 0 sends a snapshot"); }));
  }

  void AwaitEntryAfterSnapshot() {
    fleet.Ask(leader, {"SET", "small", "x"});
    const raft::Core& core = fleet.node(leader).replicas().at(0).host->core();
    REQUIRE(fleet.Until([&] { return core.replicated() == core.last().index; }));
  }

  void WriteBeyondMemory() {
    fleet.node(refilled).Pause(5 * kSecond);
    for (int i = 0; i < 40; ++i) fleet.Ask(leader, {"SET", "large", std::string(2000, 'x')});
  }

  void WriteBeyondMemoryAndDisk() {
    // A failed checkpoint would make the leader hand over.
    fleet.node(refilled).Pause(5 * kSecond);
    server::PartitionHost& host = *fleet.node(leader).replicas().at(0).host;
    REQUIRE(fleet.Until([&] { return !host.checkpoints().running(); }));
    auto& faults = fleet.node(leader).disk().faults();
    faults.no_space_to_create = true;
    WriteBeyondMemory();
    faults.no_space_to_create = false;
  }

  bool BlamesMemory() { return fleet.Logged(leader, "wal-memory-size is used up"); }

  Fleet fleet{{.partitions = 1,
               .logged = false,
               .settings = {{"wal-memory-size", "20000"}},
               .keeps_data = false}};
  Seat leader = 0;
  Seat refilled = 0;
};

TEST_CASE_FIXTURE(RefillWithoutLogs, "membership: when a refill blames wal-memory-size") {
  SUBCASE("the disk takes what exceeds it") {
    WriteBeyondMemory();
    CHECK_FALSE(BlamesMemory());
  }
  SUBCASE("the writes exceed it during the snapshot") {
    WriteBeyondMemoryAndDisk();
    CHECK(BlamesMemory());
  }
  SUBCASE("the writes exceed it just after the snapshot") {
    AwaitEntryAfterSnapshot();
    WriteBeyondMemoryAndDisk();
    CHECK(BlamesMemory());
  }
  SUBCASE("the leader hands over, and soon leads again") {
    AwaitEntryAfterSnapshot();
    fleet.node(leader).TransferLeadership(0, fleet.node(refilled % 3 + 1).self());
    REQUIRE(fleet.Until([&] { return fleet.Logged(leader, "partition 0 ceased to lead"); }));
    fleet.Run(3 * kSecond);
    CHECK(fleet.Leader(0) == leader);
    CHECK_FALSE(BlamesMemory());
  }
  SUBCASE("the replica has caught up before the writes") {
    fleet.AwaitWhole();
    fleet.Run(3 * kSecond);
    WriteBeyondMemory();
    CHECK_FALSE(BlamesMemory());
  }
  fleet.AwaitWhole();
}

TEST_CASE("membership: nobody takes the place of a node that is there") {
  Fleet fleet({.nodes = 4});
  FormBesideNamesake(fleet);
  fleet.Kill({1, 2, 3});
  fleet.Run(20 * kSecond);
  fleet.Start({1, 3, 4});
  fleet.Run(3 * kSecond);  // Being slower to start than the others is no absence either.
  fleet.Start({2});
  fleet.Run(8 * kSecond);
  CHECK(fleet.registry().nodes.size() == 3);
  CHECK(fleet.Logged(4, "cluster " + fleet.registry().cluster_id + " is there, and has not taken"));
}

TEST_CASE("membership: a node that is added takes its share, a few partitions at a time") {
  Fleet fleet({.traits = {"forwarding"},
               .nodes = 5,
               .partitions = 8,
               .settings = {{"rebalance-max-moves", "0"}}});
  fleet.Form(/*spare=*/2);
  fleet.Start({4});
  fleet.Run(4 * kSecond);
  CHECK(fleet.PartitionsOn(4) == 0);
  CHECK(fleet.Info(1, "rebalance_replicas_to_move") == "6");
  CHECK(fleet.Info(1, "rebalance_replicas_to_drop") == "6");
  for (const size_t most : {1U, 3U}) {
    REQUIRE(fleet.Ask(1, {"CONFIG", "SET", "rebalance-max-moves", std::to_string(most)}) == "OK");
    if (most == 3) fleet.Start({5});
    fleet.AwaitWhole();
    CHECK(fleet.moving_max == most);
  }
  for (Seat seat = 1; seat <= 5; ++seat) CHECK(fleet.PartitionsOn(seat) <= 5);
  CHECK(fleet.registry().control.replicas.size() == 5);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("membership: a node that is to leave hands everything over first") {
  Fleet fleet({.nodes = 4, .partitions = 12, .replicas = 1});
  fleet.Form();
  CHECK(fleet.Ask(1, {"CLUSTER", "FORGET", "nobody"}) == "-ERR Unknown node nobody");
  REQUIRE(fleet.Tell(1, "FORGET", 2) == "OK");
  fleet.AwaitState(2, Fleet::State::kRemoved);
  CHECK(fleet.Until([&] { return fleet.Meta(2).replicas.empty(); }));
  CHECK(fleet.moving_max == 2);
  CHECK(fleet.Tell(1, "FORGET", 2) == "-ERR The node is leaving or has left");
  CHECK(fleet.Read() == "first");
}

TEST_CASE("membership: three nodes become one and three again") {
  Fleet fleet({});
  fleet.Form();
  for (Seat seat = 1; seat <= 2; ++seat) {
    REQUIRE(fleet.Tell(3, "FORGET", seat) == "OK");
    fleet.AwaitState(seat, Fleet::State::kRemoved);
    fleet.Kill({seat});
  }
  for (const char* verb : {"FORGET", "DRAIN"})
    CHECK(fleet.Tell(3, verb, 3) == "-ERR It is the last node");
  for (Seat seat = 1; seat <= 2; ++seat) fleet.Replace(seat);
  for (Seat seat = 1; seat <= 2; ++seat) fleet.AwaitState(seat, Fleet::State::kActive);
  fleet.Kill({3});
  CHECK(fleet.Read() == "first");
}

TEST_CASE("membership: nobody is forgotten when those who stay are not there") {
  Fleet fleet({});
  fleet.Form();
  fleet.Kill({1});
  fleet.Run(2 * kSecond);
  for (const char* verb : {"FORGET", "DRAIN"})
    CHECK(fleet.Tell(2, verb, 3) == "-ERR No majority of the nodes that would stay is connected");
  CHECK(fleet.Tell(2, "FORGET", 1) == "OK");
}

TEST_CASE("membership: what keeps a cluster from serving is said by name") {
  Fleet fleet({.partitions = 9});
  fleet.Form();
  fleet.Kill({2, 3});
  fleet.Run(7 * kSecond);
  CHECK(fleet.Logged(1, "9 of 9 partitions have no leader: 0 1 2 3 4 5 6 7 ...; not connected: " +
                            std::min(fleet.Name(2), fleet.Name(3))));
  CHECK(fleet.Logged(1, ", " + std::max(fleet.Name(2), fleet.Name(3)) + " at "));
}

TEST_CASE("membership: whatever is lost, late, repeated, cut off or killed, all ends well") {
  for (const uint64_t seed : Seeds(4)) {
    CAPTURE(seed);
    Fleet fleet({.seed = seed, .nodes = 4, .network = {.drop_ppm = 10'000, .late_ppm = 1000}});
    fleet.Form(/*spare=*/1);
    SimCluster& cluster = fleet.cluster;
    for (int round = 0; round < 12; ++round) {
      fleet.StartStopped();
      cluster.Think(kSecond);
      const Seat leader = std::max<Seat>(fleet.Leader(), 1);
      const uint64_t fault = cluster.random.Below(4);
      // A leader that hears nothing does not learn the outcome of its edit.
      for (Seat from = 1; fault == 0 && from <= 4; ++from) cluster.network.Cut(from, leader);
      if (fault == 1) fleet.Kill({cluster.AnySeat()});
      if (fault == 2) fleet.node(leader).disk().LosePowerAfter(cluster.random.Between(1, 20));
      if (fault == 3) fleet.LoseLog(2, 0);
      cluster.Think(2 * kSecond);
      cluster.network.Heal();
    }
    for (const auto& node : cluster.nodes()) node->Repair();
    fleet.StartStopped();
    fleet.AwaitWhole();
    CHECK(fleet.registry().nodes.size() == 4);
    CHECK(fleet.Read() == "first");
  }
}

TEST_CASE("leaders: they leave a node on a full disk at once, and come back when it has space") {
  Fleet fleet({.partitions = 9});
  fleet.Form();
  NodeMachine& full = fleet.node(fleet.Leader());
  const auto led = [&] {
    return std::ranges::count_if(full.replicas(),
                                 [&](const auto& each) { return full.Leads(each.first); });
  };
  full.disk().faults().no_space_to_create = true;
  full.StartCheckpoint(0);
  CHECK(fleet.Until([&] { return led() == 0; }, 500 * kMillisecond));
  fleet.Write("second");
  CHECK_FALSE(fleet.Until([&] { return led() != 0; }, 10 * kSecond));
  full.Repair();
  CHECK(fleet.Until([&] { return led() == 3; }, 20 * kSecond));
}

}  // namespace
}  // namespace sim
