// A server follows one Redis with REPLICAOF, and continues on another node.
#include <map>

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
  void PassOnLostWrite(Seat seat) {
    Ask(seat, {"APPEND", "text", "lost"});
    CHECK(fleet.Until([&] { return Ask(kReplica, {"GET", "text"}) == "firstlost"; }));
  }
  void SaveDisks() {
    for (const Seat seat : {1, 2, 3}) {
      const SimulatedDisk& disk = fleet.node(seat).disk();
      for (const std::string& path : disk.Paths()) saved_[{seat, path}] = disk.Bytes(path);
    }
  }
  // The nodes cannot notice it. The replica waits until the started ones serve.
  void RollBack(const Fleet::Seats& started) {
    fleet.node(kReplica).Pause(15 * kSecond);
    fleet.cluster.SpareHistories();
    for (const Seat seat : {1, 2, 3}) {
      fleet.node(seat).LosePower();
      fleet.cluster.network.ResetConnections(seat);
    }
    for (const auto& [file, bytes] : saved_)
      fleet.node(file.first).disk().SetBytes(file.second, bytes);
    fleet.cluster.network.Heal();
    fleet.Start(started);
  }
  bool WasCopiedBy(Seat seat) { return fleet.Logged(seat, "needs a full synchronisation"); }

  Fleet fleet;

 private:
  std::map<std::pair<Seat, std::string>, std::string> saved_;  // By node and path.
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

Plan PlanWithoutPings() {
  return {.traits = {"one-redis", "forwarding"},
          .partitions = 1,
          .settings = {{"repl-ping-replica-period", "1000"}, {"repl-timeout", "2000"}},
          .keeps_data = false};
}

TEST_CASE("resuming: after a rollback of the disks, new writes do not pass for the lost ones") {
  Resuming rig(PlanWithoutPings());
  const Seat master = rig.fleet.Leader(0);
  rig.Follow(master);
  CHECK(rig.PassesOn(master, "first"));
  rig.fleet.Run(3 * kSecond);
  rig.SaveDisks();
  rig.PassOnLostWrite(master);
  rig.RollBack({1, 2, 3});
  rig.Ask(master, {"APPEND", "text", "anew"});  // The stream has the same offset again.
  CHECK(rig.PassesOn(master, "later"));
  CHECK(rig.Ask(master, {"GET", "text"}) == "firstanewlater");
}

TEST_CASE("resuming: after a rollback of the disks, an older tail does not pass for a lost term") {
  Resuming rig(PlanWithoutPings());
  const Seat deposed = rig.fleet.Leader(0);
  const Seat master = deposed % 3 + 1;
  rig.Follow(master);
  CHECK(rig.PassesOn(master, "first"));
  rig.fleet.Run(3 * kSecond);
  rig.fleet.cluster.network.Isolate(deposed);
  Client impatient(rig.fleet.cluster, deposed);
  impatient.timeout = 50 * kMillisecond;
  impatient.Call({"APPEND", "text", "tail"});
  rig.SaveDisks();
  rig.fleet.Run(3 * kSecond);
  rig.PassOnLostWrite(master);
  rig.RollBack({deposed, master});
  CHECK(rig.PassesOn(master, "later"));
  CHECK(rig.Ask(master, {"GET", "text"}) == "firsttaillater");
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
  rig.PassOnLostWrite(leader);
  rig.fleet.Kill({leader, third});
  rig.fleet.cluster.network.ResetConnections(survivor);
  rig.fleet.cluster.network.Heal();
  rig.fleet.Run(10 * kSecond);
  rig.Ask(survivor, {"CLUSTER", "FORGET", rig.fleet.Name(leader), rig.fleet.Name(third), "FORCE"});
  rig.Ask(survivor, {"APPEND", "text", "anew"});  // The stream has the same offset again.
  rig.Follow(survivor);
  CHECK(rig.PassesOn(survivor, "later"));
  CHECK(rig.Ask(survivor, {"GET", "text"}) == "firstanewlater");
}

}  // namespace
}  // namespace sim
