// A server follows one Redis with REPLICAOF, and continues on another node.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

class Resuming {
 public:
  static constexpr Seat kReplica = 4;

  explicit Resuming(Plan plan) : fleet(std::move(plan)) {
    fleet.Form();
    fleet.node(kReplica).Start();
  }

  std::string Ask(Seat seat, const Words& command) {
    return Client(fleet.cluster, seat).Insist(command).text;
  }
  void Follow(Seat seat) {
    const Address master = fleet.cluster.AddressOf(seat);
    Ask(kReplica, {"REPLICAOF", master.host(), std::to_string(master.port)});
  }
  // It writes through that node, and waits until the replica has the same value.
  bool PassesOn(Seat seat, const std::string& text) {
    Ask(seat, {"PUBLISH", "news", text});
    Ask(seat, {"APPEND", "text", text});
    return fleet.Until([&] {
      return Ask(kReplica, {"GET", "text"}) == Ask(seat, {"GET", "text"});
    });
  }
  void RecoverOn(Seat survivor, const Fleet::Seats& lost) {
    fleet.Kill(lost);
    fleet.cluster.network.ResetConnections(survivor);
    fleet.cluster.network.Heal();
    fleet.Run(10 * kSecond);
    Ask(survivor, {"CLUSTER", "FORGET", fleet.Name(lost[0]), fleet.Name(lost[1]), "FORCE"});
  }
  bool WasCopiedBy(Seat seat) { return fleet.Logged(seat, "needs a full synchronisation"); }

  Fleet fleet;
};

TEST_CASE("resuming: a replica continues on each node in turn, whichever has led") {
  Resuming rig({.traits = {"one-redis", "forwarding"}, .partitions = 1});
  rig.Follow(1);
  CHECK(rig.PassesOn(1, "first"));
  for (int round = 0; round < 6; ++round) {
    const Seat from = round % 3 + 1;
    const Seat to = from % 3 + 1;
    CAPTURE(round);
    rig.Ask(from, {"APPEND", "text", "perhaps not yet"});
    round % 2 == 0 ? rig.fleet.Kill({from}) : rig.fleet.Shutdown(from);
    rig.Ask(to, {"APPEND", "text", "meanwhile"});
    rig.Follow(to);
    CHECK(rig.PassesOn(to, "later"));
    rig.fleet.StartStopped();
    rig.fleet.Run(3 * kSecond);
  }
  CHECK_FALSE(rig.WasCopiedBy(2));
  CHECK_FALSE(rig.WasCopiedBy(3));
}

TEST_CASE("resuming: a replica stays with its node through a new term, and then moves on") {
  Resuming rig({.traits = {"one-redis", "forwarding"}, .partitions = 1});
  const Seat leader = rig.fleet.Leader(0);
  const Seat follower = leader % 3 + 1;
  const Seat third = follower % 3 + 1;
  rig.Follow(follower);
  CHECK(rig.PassesOn(follower, "first"));
  rig.fleet.Kill({leader});
  CHECK(rig.PassesOn(follower, "second"));
  CHECK(rig.fleet.Logged(follower, "resumes"));
  rig.fleet.StartStopped();
  rig.fleet.Kill({follower});
  rig.Follow(third);
  CHECK(rig.PassesOn(third, "third"));
  CHECK_FALSE(rig.WasCopiedBy(third));
}

TEST_CASE("resuming: the stream waits for a replica that must learn its new id") {
  Resuming rig({.traits = {"one-redis", "forwarding"},
                .partitions = 1,
                .settings = {{"repl-backlog-size", "16384"}},
                .limits = {.checkpoint_log_bytes = 64 << 10, .kept_log_bytes = 0}});
  const Seat leader = rig.fleet.Leader(0);
  const Seat follower = leader % 3 + 1;
  rig.Follow(follower);
  CHECK(rig.PassesOn(follower, "first"));
  rig.fleet.node(Resuming::kReplica).Pause(4 * kSecond);
  rig.Ask(leader, {"FAILOVER"});
  for (int count = 0; count < 30; ++count, rig.fleet.Run(100 * kMillisecond))
    rig.Ask(follower, {"SET", "filler", std::string(100'000, 'x')});
  CHECK(rig.PassesOn(follower, "second"));
  CHECK(rig.Ask(follower, {"INFO", "stats"}).contains("sync_full:1\r\nsync_partial_ok:1"));
}

TEST_CASE("resuming: a replica gets its PING while the disks are full, and then a full copy") {
  Resuming rig({.traits = {"one-redis", "forwarding"}, .partitions = 1});
  const Seat leader = rig.fleet.Leader(0);
  const Seat other = leader % 3 + 1;
  const auto fill_disks = [&](bool are_full) {
    for (const Seat seat : {1, 2, 3})
      rig.fleet.node(seat).disk().faults().no_space_to_create = are_full;
  };
  rig.Follow(leader);
  CHECK(rig.PassesOn(leader, "first"));
  fill_disks(true);
  CHECK(rig.fleet.Until([&] {
    const Words write = {"SET", "filler", std::string(100'000, 'x')};
    return Client(rig.fleet.cluster, leader).Call(write).text.starts_with("MISCONF");
  }));
  rig.fleet.Run(100 * kSecond);
  CHECK(rig.fleet.Logged(leader, "cannot resume on another node"));
  CHECK(rig.Ask(Resuming::kReplica, {"INFO", "replication"}).contains("master_link_status:up"));
  fill_disks(false);
  CHECK(rig.PassesOn(leader, "second"));
  rig.Follow(other);
  CHECK(rig.PassesOn(other, "third"));
  CHECK(rig.WasCopiedBy(other));
}

TEST_CASE("resuming: a replica with writes of a lost term does not take an older tail for them") {
  Resuming rig({.traits = {"one-redis", "forwarding"},
                .partitions = 1,
                .settings = {{"repl-ping-replica-period", "1000"}, {"repl-timeout", "2000"}},
                .keeps_data = false});
  const Seat survivor = rig.fleet.Leader(0);
  const Seat master = survivor % 3 + 1;
  const Seat third = master % 3 + 1;
  rig.Follow(master);
  CHECK(rig.PassesOn(master, "first"));
  rig.fleet.Run(3 * kSecond);
  rig.fleet.cluster.network.Isolate(survivor);
  Client(rig.fleet.cluster, survivor).Call({"APPEND", "text", "tail"});
  rig.fleet.Run(3 * kSecond);
  rig.Ask(master, {"APPEND", "text", "lost"});
  CHECK(rig.fleet.Until([&] {
    return rig.Ask(Resuming::kReplica, {"GET", "text"}) == "firstlost";
  }));
  rig.RecoverOn(survivor, {master, third});
  rig.Follow(survivor);
  CHECK(rig.PassesOn(survivor, "later"));
  CHECK(rig.Ask(survivor, {"GET", "text"}) == "firsttaillater");
}

TEST_CASE("resuming: a replica with writes that the cluster has lost gets a full copy") {
  Resuming rig({.traits = {"one-redis", "forwarding"}, .partitions = 1, .keeps_data = false});
  const Seat leader = rig.fleet.Leader(0);
  const Seat survivor = leader % 3 + 1;
  const Seat third = survivor % 3 + 1;
  rig.Follow(leader);
  CHECK(rig.PassesOn(leader, "first"));
  rig.fleet.Run(kSecond);
  rig.fleet.cluster.network.Isolate(survivor);
  rig.Ask(leader, {"APPEND", "text", "lost"});
  CHECK(rig.fleet.Until([&] {
    return rig.Ask(Resuming::kReplica, {"GET", "text"}) == "firstlost";
  }));
  rig.RecoverOn(survivor, {leader, third});
  rig.Ask(survivor, {"APPEND", "text", "anew"});  // The stream has the same offset again.
  rig.Follow(survivor);
  CHECK(rig.PassesOn(survivor, "later"));
  CHECK(rig.Ask(survivor, {"GET", "text"}) == "firstanewlater");
}

}  // namespace
}  // namespace sim
