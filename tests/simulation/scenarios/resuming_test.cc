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
