// What a value counts for depends on `tiering` and on the disk. Neither may cost keys that fit.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

constexpr int kTaggedKeys = 60;  // Each takes a hundredth of the memory.

Plan EvictingPlan(const std::string& tiering) {
  return {.partitions = 3,
          .settings = {
              {"tiering", tiering}, {"maxmemory", "400000"}, {"maxmemory-policy", "allkeys-lru"}}};
}

// Returns the command that counts them.
Words WriteTaggedKeys(Fleet& fleet, const std::string& tag) {
  Client client(fleet.cluster);
  Words exists = {"EXISTS"};
  for (int number = 0; number < kTaggedKeys; ++number) {
    exists.push_back("{" + tag + "}" + std::to_string(number));
    client.Insist({"SET", exists.back(), std::string(4000, '.')});
  }
  fleet.Run(3 * kSecond);  // The nodes announce their sizes.
  return exists;
}

TEST_CASE("tier limits: a disk that other files have filled costs no key") {
  for (const std::string tiering : {"yes", "followers"}) {
    CAPTURE(tiering);
    Fleet fleet(EvictingPlan(tiering));
    fleet.Form();
    const Words exists = WriteTaggedKeys(fleet, "tag");
    const Seat full = fleet.Leader(fleet.cluster.PartitionOf("tag"));
    auto& faults = fleet.node(full).disk().faults();
    faults.no_space_to_create = true;
    fleet.Run(5 * kSecond);
    CHECK(fleet.Leader(fleet.cluster.PartitionOf("tag")) != full);
    CHECK(Client(fleet.cluster).Insist(exists).text == std::to_string(kTaggedKeys));
    faults.no_space_to_create = false;
  }
}

TEST_CASE("tier limits: a split leaves a slot that no longer fits twice without tiering") {
  std::string tag = "0";
  // These move after the controller has heard of the change, and before the next census.
  const auto moves_late = [](uint16_t slot) { return slot >= 13'400 && slot < 13'800; };
  for (int number = 1; !moves_late(discovery::SlotOf(tag)); ++number) tag = std::to_string(number);
  Fleet fleet(EvictingPlan("yes"));
  fleet.Form();
  const Words exists = WriteTaggedKeys(fleet, tag);
  REQUIRE(fleet.Ask(1, {"CLUSTER", "PARTITIONS", "16"}) == "OK");
  REQUIRE(fleet.Until([&] { return fleet.Logged(fleet.Leader(), "move from partition"); }));
  REQUIRE(fleet.Ask(1, {"CONFIG", "SET", "tiering", "no"}) == "OK");
  fleet.AwaitWhole();
  CHECK(fleet.cluster.PartitionOf(tag) == 2);
  CHECK(Client(fleet.cluster).Insist(exists).text == std::to_string(kTaggedKeys));
}

TEST_CASE("tier limits: a move ends although another database is flushed all the time") {
  Plan plan{.traits = {"forwarding", "one-redis"}, .partitions = 3};
  plan.limits.slot_slice_bytes = 1000;
  Fleet fleet(plan);
  fleet.Form();
  Client client(fleet.cluster);
  const auto in_other = [&](const std::string& code) {
    return client.Insist({"EVAL", "redis.call('SELECT', 1) " + code, "1", "{c}"}).text;
  };
  in_other("for i = 1, 5000 do redis.call('SET', KEYS[1] .. i, i) end");
  const uint32_t source = fleet.cluster.PartitionOf("c");
  client.Insist({"CLUSTER", "ISOLATE", std::to_string(discovery::SlotOf("c"))});
  for (int round = 0; fleet.cluster.PartitionOf("c") == source; ++round) {
    REQUIRE(round < 1000);
    client.Insist({"FLUSHDB"});
    client.Insist({"SET", "{c}" + std::to_string(round), "x"});
    fleet.Run(20 * kMillisecond);
  }
  CHECK(client.Insist({"DBSIZE"}).text == "1");
  CHECK(in_other("return redis.call('DBSIZE')") == "5000");
}

TEST_CASE("tier limits: a moving list keeps its elements when a read fails on the target") {
  int restarts = 0;
  for (Seat failing = 1; failing <= 3; ++failing) {  // The target's leader, and each follower.
    CAPTURE(failing);
    Plan plan{.traits = {"forwarding", "one-redis"},
              .partitions = 3,
              .settings = {{"tiering", "yes"}, {"enable-debug-command", "yes"}}};
    plan.limits.slot_slice_bytes = 1000;
    Fleet fleet(plan);
    fleet.Form();
    for (Seat seat = 1; seat <= 3; ++seat)
      REQUIRE(fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"}) == "OK");
    // The small keys make the move outlast that of the list, whose changes then follow as effects.
    Client client(fleet.cluster);
    client.Insist(
        {"EVAL", "for i = 1, 5000 do redis.call('SET', KEYS[1] .. i, i) end", "1", "{c}"});
    // The order of the move is random, and one of the lists must come early.
    const std::string lists[] = {"{c}a", "{c}b", "{c}c", "{c}d", "{c}e", "{c}f"};
    for (const std::string& list : lists) client.Insist({"RPUSH", list, std::string(20'000, '.')});
    const uint32_t source = fleet.cluster.PartitionOf("c");  // Its leader is not the target's.
    client.Insist({"CLUSTER", "ISOLATE", std::to_string(discovery::SlotOf("c"))});
    fleet.node(failing).disk_damaged = true;
    auto& faults = fleet.node(failing).disk().faults();
    int length = 1;
    for (int round = 0; round < 30 && fleet.cluster.PartitionOf("c") == source; ++round) {
      ++length;
      faults.unreadable_path = "/values/3-";  // Those of the target.
      for (const std::string& list : lists) {
        REQUIRE(client.Call({"RPUSH", list, "job"}).text == std::to_string(length));
      }
      fleet.Run(20 * kMillisecond);
      faults.unreadable_path.clear();
      fleet.Run(30 * kMillisecond);
    }
    REQUIRE(fleet.Until([&] { return fleet.cluster.PartitionOf("c") != source; }));
    fleet.AwaitWhole();
    fleet.Run(2 * kSecond);  // The invariants compare the replicas.
    for (const std::string& list : lists)
      CHECK(client.Insist({"LLEN", list}).text == std::to_string(length));
    CHECK_FALSE(fleet.Logged(failing, "cannot apply a change"));
    CHECK(fleet.Ask(failing, {"INFO", "tiering"}).find("tiering_read_errors:0") ==
          std::string::npos);
    restarts += fleet.Logged(failing, "cannot read a value that is moving in") ? 1 : 0;
  }
  CHECK(restarts == 1);  // Only a leader cannot wait for a second read.
}

}  // namespace
}  // namespace sim
