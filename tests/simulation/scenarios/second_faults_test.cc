// A partition that meets a second fault while it recovers from the first.
#include "tests/simulation/cluster/draw.h"
#include "tests/simulation/cluster/run.h"
#include "tests/simulation/memory_store.h"
#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

Plan OnePartition(bool is_cache, uint64_t seed = 1) {
  Plan plan{.seed = seed, .partitions = 1, .keeps_data = false};
  if (!is_cache) return plan;
  plan.traits = {"cache"};
  plan.logged = plan.synced = false;
  plan.settings["wal-memory-size"] = "256kb";
  return plan;
}

Plan StoreWithoutLog() {
  Plan plan = OnePartition(/*is_cache=*/false);
  plan.logged = plan.synced = false;
  plan.settings = {{"save", "3600 1"}, {"wal-memory-size", "256kb"}};
  return plan;
}

storage::Status FailReads(std::string_view operation) {
  if (operation != "read") return {};
  return std::unexpected(storage::Error{storage::Code::kIo, "EIO (simulated)"});
}

struct Trio {
  explicit Trio(Plan plan) : fleet(std::move(plan)) {
    fleet.Form();
    leader = fleet.Leader(0);
    second = leader % 3 + 1;
    third = second % 3 + 1;
  }

  // The third replica then needs a snapshot.
  void LeaveThirdBehind() {
    fleet.cluster.network.Isolate(third);
    fleet.Run(kSecond);
    for (int i = 0; i < 40; ++i)
      REQUIRE(fleet.Ask(leader, {"SET", "ballast", std::string(20'000, '.')}) == "OK");
    REQUIRE(fleet.Ask(leader, {"SET", "late", "written"}) == "OK");
  }

  // The leader executes a write that only the third replica can help to commit.
  void NeedThird() {
    fleet.cluster.network.ResetConnections(third);
    fleet.cluster.network.Heal();
    fleet.cluster.network.Isolate(second);
    fleet.cluster.Spawn([this] { fleet.Ask(leader, {"SET", "undecided", "1"}); });
  }

  // The leader runs `command` alone. Its successor writes "second" to all keys.
  void Depose(const Words& command) {
    fleet.cluster.network.Isolate(leader);
    Client client(fleet.cluster, leader);
    client.timeout = 200 * kMillisecond;
    client.Pipeline({command});
    REQUIRE(fleet.Until([&] { return fleet.Leader(0) != 0 && fleet.Leader(0) != leader; }));
    fleet.Write("second");
  }

  // Returns within microseconds of the message.
  void AwaitLogged(Seat seat, const std::string& words) {
    for (int i = 0; i < 500'000 && !fleet.Logged(seat, words); ++i) fleet.Run(20);
    REQUIRE(fleet.Logged(seat, words));
  }

  // The control group shares the log of partition 0.
  void FailLog(Seat seat) {
    NodeMachine& node = fleet.node(seat);
    node.disk_damaged = true;
    node.disk().faults().write_errors = DiskFaults::kForEver;
    fleet.Ask(seat % 3 + 1, {"ACL", "SETUSER", "someone"});
    REQUIRE(fleet.Until([&] { return fleet.Logged(seat, "the log of its shard has failed"); }));
    node.disk().faults().write_errors = 0;
  }

  // All replicas are lost, but their files have every write.
  void LosePower() {
    fleet.Run(3 * kSecond);
    for (Seat seat = 1; seat <= 3; ++seat) {
      fleet.node(seat).LosePower();
      fleet.node(seat).disk_damaged = true;
    }
    fleet.cluster.network.Heal();
  }

  void SaveAll() {
    for (Seat seat = 1; seat <= 3; ++seat) REQUIRE(fleet.Ask(seat, {"SAVE"}) == "OK");
  }

  void Damage(const Fleet::Seats& seats) {
    for (const Seat seat : seats) {
      fleet.node(seat).disk_damaged = true;
      fleet.node(seat).store().Damage(0);
    }
  }

  std::string Get(const std::string& key) {
    return TextOf(Client(fleet.cluster).Insist({"GET", key}));
  }

  Fleet fleet;
  Seat leader = 0;
  Seat second = 0;
  Seat third = 0;
};

TEST_CASE("second faults: a follower gets its snapshot although no write commits without it") {
  for (const bool second_returns : {false, true}) {
    CAPTURE(second_returns);
    Trio trio(OnePartition(/*is_cache=*/true));
    trio.LeaveThirdBehind();
    trio.NeedThird();
    trio.fleet.Kill({trio.second});
    trio.fleet.cluster.network.Heal();
    if (second_returns) trio.fleet.StartStopped();
    REQUIRE(trio.fleet.Until([&] {
      return trio.fleet.Ask(trio.leader, {"SET", "probe", "1"}) == "OK";
    }));
    trio.fleet.StartStopped();
    CHECK(trio.Get("late") == "written");
    CHECK(trio.fleet.Read() == "first");
    CHECK(trio.fleet.cluster.Settle());
  }
}

// The others elect a leader without the undecided write, unless the snapshot has committed it.
TEST_CASE("second faults: the leader may fail at any moment of a snapshot that commits a write") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Plan plan = OnePartition(/*is_cache=*/true, seed);
    plan.limits.snapshot_chunk_bytes = 4000;
    Trio trio(plan);
    Fleet& fleet = trio.fleet;
    trio.LeaveThirdBehind();
    trio.NeedThird();
    fleet.node(trio.third).faults.disk_delay_max = kSecond;
    REQUIRE(fleet.Until([&] { return fleet.Logged(trio.third, "receives a snapshot"); }));
    fleet.cluster.Think(2 * kSecond);
    fleet.cluster.network.ResetConnections(trio.second);
    fleet.cluster.network.Heal();
    fleet.cluster.network.Isolate(trio.leader);
    if (seed % 2 == 0) fleet.Kill({trio.leader});
    fleet.Run(3 * kSecond);
    fleet.node(trio.third).Repair();
    fleet.cluster.network.Heal();
    fleet.StartStopped();
    CHECK(trio.Get("late") == "written");
    CHECK(fleet.cluster.Settle());
  }
}

TEST_CASE("second faults: a store continues from the replica that it can load") {
  for (uint32_t variant = 0; variant < 4; ++variant) {
    CAPTURE(variant);
    const bool is_behind = variant % 2 == 1;
    Plan plan = OnePartition(/*is_cache=*/false);
    plan.synced = variant < 2;  // Otherwise the whole replica is lost too.
    Trio trio(plan);
    trio.SaveAll();
    if (is_behind) trio.LeaveThirdBehind();
    for (Seat seat = 1; seat <= 3; ++seat) trio.fleet.node(seat).LosePower();
    trio.Damage({trio.leader, trio.second});
    trio.fleet.cluster.network.Heal();
    trio.fleet.StartStopped();
    trio.fleet.AwaitWhole();
    CHECK(trio.fleet.Read() == "first");
    CHECK(trio.fleet.cluster.Settle());
  }
}

TEST_CASE("second faults: a store that can load no replica keeps their files") {
  Trio trio(OnePartition(/*is_cache=*/false));
  Fleet& fleet = trio.fleet;
  trio.SaveAll();
  fleet.Kill({1, 2, 3});
  trio.Damage({trio.leader, trio.second});
  MemoryStore& store = fleet.node(trio.third).store();
  fleet.node(trio.third).disk_damaged = true;
  store.fault = [](std::string_view) -> storage::Status {
    return std::unexpected(storage::Error{storage::Code::kIo, "EIO (simulated)"});
  };
  fleet.StartStopped();
  fleet.Run(20 * kSecond);
  const uint64_t revision = fleet.registry().revision;
  fleet.Run(20 * kSecond);
  CHECK(fleet.registry().revision == revision);
  CHECK(fleet.Leader(0) == 0);
  store.fault = nullptr;
  fleet.Shutdown(trio.third);
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.Read() == "first");
}

TEST_CASE("second faults: a passing fault does not cost a store its best replica") {
  Plan plan = OnePartition(/*is_cache=*/false);
  plan.synced = false;
  Trio trio(plan);
  Fleet& fleet = trio.fleet;
  NodeMachine& best = fleet.node(trio.leader);
  trio.SaveAll();
  trio.LeaveThirdBehind();
  trio.LosePower();
  trio.Damage({trio.second});
  const auto usual = best.store().fault;
  SUBCASE("its checkpoint cannot be read") {
    best.store().fault = FailReads;
    fleet.StartStopped();
  }
  SUBCASE("its log fails once") {
    fleet.Start({trio.leader, trio.second});
    fleet.Run(3 * kSecond);
    trio.FailLog(trio.leader);
    fleet.StartStopped();
  }
  REQUIRE(fleet.Until([&] { return fleet.Logged(trio.leader, "cannot continue from its files"); }));
  fleet.Run(30 * kSecond);
  best.Kill();
  best.store().fault = usual;
  fleet.StartStopped();
  CHECK(trio.Get("late") == "written");
  fleet.AwaitWhole();
}

TEST_CASE("second faults: after a passing fault, a store takes a replica that is as good") {
  for (Seat spared = 1; spared <= 3; ++spared) {
    CAPTURE(spared);
    Plan plan = OnePartition(/*is_cache=*/false);
    plan.synced = false;
    Trio trio(plan);
    trio.SaveAll();
    trio.LosePower();
    for (Seat seat = 1; seat <= 3; ++seat) {
      if (seat != spared) trio.fleet.node(seat).store().fault = FailReads;
    }
    trio.fleet.StartStopped();
    CHECK(trio.fleet.Read() == "first");
  }
}

TEST_CASE("second faults: the next replica is tried if the chosen one fails before it has saved") {
  Plan plan = OnePartition(/*is_cache=*/false);
  plan.synced = false;
  Trio trio(plan);
  Fleet& fleet = trio.fleet;
  fleet.Run(3 * kSecond);
  for (const Seat seat : {trio.leader, trio.second}) {
    fleet.node(seat).LosePower();
    fleet.node(seat).disk_damaged = true;
  }
  fleet.node(trio.third).faults.store_error_percent = 100;
  fleet.StartStopped();
  REQUIRE(fleet.Until([&] { return fleet.Logged(trio.third, "has is kept"); }));
  trio.FailLog(trio.third);
  CHECK(fleet.Read() == "first");
}

TEST_CASE("second faults: a recovery without a log costs a deposed leader only its missing keys") {
  Trio trio(StoreWithoutLog());
  Fleet& fleet = trio.fleet;
  REQUIRE(fleet.Ask(trio.leader, {"SET", "deleted", "old"}) == "OK");
  trio.SaveAll();
  REQUIRE(fleet.Ask(trio.leader, {"DEL", "deleted"}) == "1");
  REQUIRE(fleet.Ask(trio.leader, {"SET", "kept", "written"}) == "OK");
  REQUIRE(fleet.Ask(trio.leader, {"SET", "missing", "old"}) == "OK");
  for (int i = 0; i < 40; ++i)
    REQUIRE(fleet.Ask(trio.leader, {"SET", "ballast", std::string(20'000, '.')}) == "OK");
  trio.Depose({"SET", "missing", "lost"});
  fleet.cluster.network.Heal();
  trio.AwaitLogged(trio.leader, "takes back the writes");
  fleet.Kill({trio.second, trio.third});
  fleet.StartStopped();
  CHECK(trio.Get("kept") == "written");
  CHECK(trio.Get("deleted") == "nil");
  CHECK(trio.Get("missing") == "nil");
  CHECK(fleet.Logged(trio.leader, "deletes the keys that no replica has sent keys=1"));
  fleet.AwaitWhole();
  CHECK(fleet.cluster.Settle());
}

TEST_CASE("second faults: a warm stop saves no keyspace that lacks keys") {
  Plan plan = OnePartition(/*is_cache=*/true);
  plan.settings["tiering"] = "yes";
  Trio trio(plan);
  Fleet& fleet = trio.fleet;
  REQUIRE(fleet.Ask(trio.leader, {"SET", "missing", "old"}) == "OK");
  trio.Depose({"SET", "missing", "lost"});
  fleet.cluster.network.Heal();
  trio.AwaitLogged(trio.leader, "takes back the writes");
  fleet.cluster.network.Isolate(trio.leader);
  fleet.Shutdown(trio.leader);
  CHECK(fleet.Logged(trio.leader, "cannot fetch what it has taken back"));
  CHECK_FALSE(fleet.Logged(trio.leader, "deletes the keys"));
  fleet.cluster.network.Heal();
  fleet.StartStopped();
  fleet.AwaitWhole();
  CHECK(fleet.cluster.Settle());
  CHECK(trio.Get("missing") == "old");
}

TEST_CASE("second faults: the newest checkpoint wins if the chosen replica is lost from memory") {
  for (const bool others_save : {false, true}) {
    CAPTURE(others_save);
    Plan plan = StoreWithoutLog();
    plan.traits = {"forwarding", "one-redis"};
    Trio trio(plan);
    Fleet& fleet = trio.fleet;
    trio.SaveAll();
    REQUIRE(fleet.Ask(trio.leader, {"SET", "saved", "written"}) == "OK");
    REQUIRE(fleet.Ask(trio.leader, {"SAVE"}) == "OK");
    for (int i = 0; i < 40; ++i)
      REQUIRE(fleet.Ask(trio.leader, {"SET", "ballast", std::string(20'000, '.')}) == "OK");
    trio.Depose({"SET", "missing", "lost"});
    if (others_save) REQUIRE(fleet.Ask(fleet.Leader(0), {"SAVE"}) == "OK");
    // It applies SWAPDB only when the recovery has chosen it, and then has to rebuild.
    const Seat successor = fleet.Leader(0);
    fleet.Kill({successor == trio.second ? trio.third : trio.second});
    Client client(fleet.cluster, successor);
    client.timeout = 50 * kMillisecond;
    client.Pipeline({{"SWAPDB", "1", "2"}});
    fleet.cluster.network.ResetConnections(trio.leader);
    fleet.cluster.network.Heal();
    trio.AwaitLogged(trio.leader, "takes back the writes");
    fleet.Kill({successor});
    fleet.StartStopped();
    CHECK(fleet.Read() == (others_save ? "second" : "first"));
    CHECK(trio.Get("saved") == "written");
    CHECK(fleet.Logged(trio.leader, "neither in memory nor in a log"));
    fleet.AwaitWhole();
  }
}

TEST_CASE("second faults: a checkpoint of writes that were replaced is dropped, and taken again") {
  for (const bool completes : {false, true}) {
    CAPTURE(completes);
    Plan plan = StoreWithoutLog();
    plan.limits.snapshot_chunk_bytes = 100;
    Trio trio(plan);
    Fleet& fleet = trio.fleet;
    Network& network = fleet.cluster.network;
    trio.SaveAll();
    trio.LeaveThirdBehind();
    fleet.node(trio.second).faults.store_error_percent = 100;  // It gets no newer checkpoint.
    network.ResetConnections(trio.third);
    network.Heal();
    network.Isolate(trio.second);
    std::string reply;
    fleet.cluster.Spawn([&] { reply = fleet.Ask(trio.leader, {"SET", "undecided", "1"}); });
    trio.AwaitLogged(trio.leader, "sends a snapshot");
    network.ResetConnections(trio.second);
    network.Heal();
    network.Isolate(trio.leader);
    const server::PartitionHost& successor = *fleet.node(trio.second).replica(0)->host;
    REQUIRE(fleet.Until([&] { return successor.state().IsLeader(); }));
    network.ResetConnections(trio.leader);
    network.Heal();
    trio.AwaitLogged(trio.leader, "takes back the writes");
    fleet.Kill({trio.third});  // It would make the next leader take a checkpoint.
    if (!completes) fleet.Kill({trio.second});
    fleet.Run(3 * kSecond);
    // A crash before the checkpoint was dropped could have brought the write back.
    CHECK_MESSAGE(reply.find("UNCERTAIN") != std::string::npos, reply);
    fleet.Kill({trio.leader});
    if (completes) fleet.Kill({trio.second});
    fleet.node(trio.second).Repair();
    fleet.StartStopped();
    CHECK(trio.Get("undecided") == "nil");
    CHECK(trio.Get("late") == (completes ? "written" : "nil"));
    CHECK(fleet.Read() == "first");
  }
}

TEST_CASE("second faults: a cache keeps its keys if the third replica is known to have them all") {
  for (const bool is_behind : {false, true}) {
    CAPTURE(is_behind);
    Plan plan = OnePartition(/*is_cache=*/true);
    plan.logged = plan.synced = true;
    Trio trio(plan);
    trio.SaveAll();
    if (is_behind) trio.LeaveThirdBehind();
    trio.fleet.Kill({trio.leader, trio.second});
    trio.Damage({trio.leader, trio.second});
    trio.fleet.cluster.network.Heal();
    trio.fleet.StartStopped();
    CHECK(trio.fleet.Read() == (is_behind ? "nil" : "first"));
    trio.fleet.AwaitWhole();
  }
}

TEST_CASE("second faults: a warm cache tries the next replica, but none that lacks a write") {
  for (Seat spared = 1; spared <= 3; ++spared) {
    for (const bool is_behind : {false, true}) {
      CAPTURE(spared);
      CAPTURE(is_behind);
      Plan plan = OnePartition(/*is_cache=*/true);
      plan.settings["tiering"] = "yes";
      Fleet fleet(plan);
      fleet.Form();
      if (is_behind) {
        fleet.cluster.network.Isolate(spared);
        fleet.Write("second");
      }
      // A handover would give the replicas different logs.
      for (Seat seat = 1; seat <= 3; ++seat) fleet.cluster.network.Isolate(seat);
      fleet.cluster.Together(
          {[&] { fleet.Shutdown(1); }, [&] { fleet.Shutdown(2); }, [&] { fleet.Shutdown(3); }});
      for (Seat seat = 1; seat <= 3; ++seat) {
        fleet.node(seat).disk_damaged = seat != spared;
        if (seat != spared) fleet.node(seat).store().Damage(0);
      }
      fleet.cluster.network.Heal();
      fleet.StartStopped();
      CHECK(fleet.Read() == (is_behind ? "nil" : "first"));
      fleet.AwaitWhole();
    }
  }
}

TEST_CASE("second faults: volleys neither empty a cache nor stop it") {
  PlanLimits limits{.nodes_max = 5, .traits = {{"volleys", true}, {"cache", true}}};
  for (const Workload* workload : kWorkloads)
    limits.traits.emplace(workload->name, workload->name == "registers");
  for (const uint64_t seed : Seeds(4)) {
    SimCluster cluster(Draw(seed, limits).value());
    Run(cluster);
    CHECK_MESSAGE(cluster.violation() == "", cluster.journal.Text(), TextOf(cluster.plan));
  }
}

TEST_CASE("second faults: /stopz waits until a replaced node has its data") {
  for (const bool is_cache : {false, true}) {
    CAPTURE(is_cache);
    Plan plan = OnePartition(is_cache);
    plan.limits = {.kept_log_bytes = 0, .window_bytes = 128 << 10};
    Trio trio(plan);
    Fleet& fleet = trio.fleet;
    const auto may_stop = [&](Seat seat) {
      return FetchPage(fleet.cluster, seat, "/stopz").starts_with("HTTP/1.1 200");
    };
    REQUIRE(fleet.Until([&] { return may_stop(trio.leader) && may_stop(trio.second); }));
    trio.LeaveThirdBehind();
    REQUIRE(fleet.Ask(trio.leader, {"SAVE"}) == "OK");
    fleet.cluster.network.Heal();
    fleet.Replace(trio.third);
    fleet.node(trio.third).faults.store_error_percent = 100;  // So it cannot store its snapshot.
    REQUIRE(fleet.Until([&] { return fleet.Logged(trio.third, "receives a snapshot"); }));
    fleet.Run(2 * kSecond);
    for (Seat seat = 1; seat <= 3; ++seat) CHECK_FALSE(may_stop(seat));
    CHECK(fleet.Info(trio.leader, "cluster_partitions_under_replicated") == "1");
    fleet.node(trio.third).Repair();
    CHECK(fleet.Until([&] { return may_stop(1) && may_stop(2) && may_stop(3); }));
    CHECK(fleet.IsWhole());
  }
}

}  // namespace
}  // namespace sim
