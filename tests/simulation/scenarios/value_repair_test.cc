// A value that some replica has is neither reported as damaged nor evicted.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

const std::string kValue(1000, '.');

Plan TieredPlan(const std::string& policy) {
  return {.partitions = 1,
          .settings = {
              {"tiering", "yes"}, {"maxmemory-policy", policy}, {"enable-debug-command", "yes"}}};
}

// Each call makes a new value file on every node.
void WriteCold(Fleet& fleet, const std::string& key, const std::string& value) {
  Client(fleet.cluster).Insist({"SET", key, value});
  for (Seat seat = 1; seat <= 3; ++seat) fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
  fleet.Run(3 * kSecond);
}

// The node can never again read the value files that it has now.
void BreakValueFiles(Fleet& fleet, Seat seat) {
  fleet.node(seat).disk_damaged = true;
  SimulatedDisk& disk = fleet.node(seat).disk();
  disk.set_fault([paths = disk.Paths()](std::string_view operation,
                                        const std::string& path) -> std::optional<storage::Error> {
    if (operation != "read" || path.find("/values/") == std::string::npos ||
        std::ranges::count(paths, path) == 0)
      return std::nullopt;
    return storage::Error{storage::Code::kIo, path + " is unreadable", EIO};
  });
}

// The only follower that can read the value is away for two seconds.
void CheckReadsWait(Fleet& fleet, Seat distance) {
  WriteCold(fleet, "key", kValue);
  const Seat leader = fleet.Leader(0);
  const Seat healthy = (leader - 1 + distance) % 3 + 1;
  for (Seat seat = 1; seat <= 3; ++seat) {
    if (seat != healthy) BreakValueFiles(fleet, seat);
  }
  fleet.cluster.network.Isolate(healthy);
  const auto read_after = [&](Time delay) {
    return [&, delay] {
      fleet.Run(delay);
      CHECK(TextOf(Client(fleet.cluster, leader).Insist({"GET", "key"})) == kValue);
    };
  };
  const auto heal = [&] {
    fleet.Run(2 * kSecond);
    fleet.cluster.network.Heal();
  };
  fleet.cluster.Together({read_after(1), read_after(20 * kMillisecond), heal});
  CHECK(fleet.Logged(leader, "has repaired a value from a peer"));
}

TEST_CASE("value repair: commands wait for the only peer that has the value") {
  for (const std::string policy : {"noeviction", "allkeys-lru"}) {
    for (const Seat distance : {Seat{1}, Seat{2}}) {
      CAPTURE(policy);
      CAPTURE(distance);
      Fleet fleet(TieredPlan(policy));
      fleet.Form();
      CheckReadsWait(fleet, distance);
    }
  }
}

void MendValueFiles(Fleet& fleet, Seat seat) { fleet.node(seat).disk().set_fault(nullptr); }

bool HasUnreadable(Fleet& fleet, Seat seat, int keys) {
  return fleet.Ask(seat, {"INFO", "tiering"})
             .find("tiering_unreadable_keys:" + std::to_string(keys) + "\r") != std::string::npos;
}

TEST_CASE("value repair: an error that passes costs nothing, however long it has lasted") {
  for (const Time duration : {2 * kSecond, 40 * kSecond}) {
    Fleet fleet(TieredPlan("noeviction"));
    fleet.Form();
    WriteCold(fleet, "key", kValue);
    for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
    const auto read = [&] {
      const Reply reply = Client(fleet.cluster).Insist({"GET", "key"});
      CHECK(IsError(reply) == (duration > 10 * kSecond));
    };
    const auto mend = [&] {
      fleet.Run(duration);
      for (Seat seat = 1; seat <= 3; ++seat) MendValueFiles(fleet, seat);
    };
    fleet.cluster.Together({read, mend});
    fleet.Run(20 * kSecond);
    for (Seat seat = 1; seat <= 3; ++seat) CHECK(HasUnreadable(fleet, seat, 0));
    CHECK(Client(fleet.cluster).Insist({"GET", "key"}).text == kValue);
  }
}

TEST_CASE(
    "value repair: a follower goes on without a value, and gets each key that depended on it") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  Client client(fleet.cluster);
  client.Insist({"RPUSH", "{a}list", kValue});
  client.Insist({"PEXPIRE", "{a}list", "900000"});
  client.Insist({"SADD", "{a}set", kValue});
  WriteCold(fleet, "{a}busy", kValue);
  const Seat follower = fleet.Leader(0) % 3 + 1;
  BreakValueFiles(fleet, follower);
  const Words changes[] = {{"LMOVE", "{a}list", "{a}moved", "LEFT", "LEFT"},
                           {"MSETNX", "{a}list", "string", "{a}new", "1"},
                           {"SUNIONSTORE", "{a}union", "{a}set"},
                           {"SREM", "{a}set", kValue},
                           {"RENAMENX", "{a}new", "{a}set"},
                           {"COPY", "{a}busy", "{a}copy"}};
  for (const Words& change : changes) REQUIRE(!IsError(client.Insist(change)));
  for (int i = 0; i < 1000; ++i) {
    client.Insist({"APPEND", "{a}busy", "x"});
    fleet.Run(30 * kMillisecond);
  }
  CHECK(fleet.Logged(follower, "from a peer db=0 key=\"{a}busy\""));
  CHECK(HasUnreadable(fleet, follower, 0));
  CHECK_FALSE(fleet.Logged(follower, "receives a snapshot"));
  fleet.cluster.Settle();  // It compares the replicas.
}

// Isolates the follower until it needs a snapshot. Then `write` runs, and the others lose their
// values.
void OvertakeAndLoseValues(Fleet& fleet, Seat follower, const std::function<void()>& write) {
  const Seat leader = fleet.Leader(0);
  Client client(fleet.cluster, leader);
  fleet.cluster.network.Isolate(follower);
  // The others keep no log that exceeds twice their cold values.
  for (int i = 0; i < 25; ++i) client.Insist({"SET", "filler", std::string(200'000, '.')});
  client.Insist({"DEL", "filler"});
  fleet.Run(2 * kSecond);
  write();
  for (const Seat seat : {leader, follower % 3 + 1}) fleet.Ask(seat, {"DEBUG", "TIERING", "FORCE"});
  fleet.Run(2 * kSecond);
  for (const Seat seat : {leader, follower % 3 + 1}) BreakValueFiles(fleet, seat);
  fleet.node(follower).disk_damaged = true;  // It may lose a value through the others.
}

void CatchUpBySnapshot(Fleet& fleet, Seat follower) {
  const Seat leader = fleet.Leader(0);
  fleet.cluster.network.Heal();
  REQUIRE(fleet.Until([&] { return fleet.Logged(follower, "receives a snapshot"); }));
  REQUIRE(fleet.Until([&] {
    return fleet.node(follower).replica(0)->host->state().executed() ==
           fleet.node(leader).replica(0)->host->state().executed();
  }));
}

Plan PlanWithShortLog() {
  Plan plan = TieredPlan("noeviction");
  plan.limits = {.kept_log_bytes = 0, .held_log_bytes = 0, .window_bytes = 1 << 10};
  return plan;
}

std::string HugeValue() {
  std::string huge;
  while (huge.size() < (5 << 18)) huge += std::to_string(huge.size());
  return huge;
}

TEST_CASE("value repair: a snapshot keeps a follower's last intact copies, but no outdated one") {
  for (const bool is_cold : {true, false}) {
    CAPTURE(is_cold);
    Fleet fleet(PlanWithShortLog());
    fleet.Form();
    const Seat leader = fleet.Leader(0);
    const Seat follower = leader % 3 + 1;
    Client client(fleet.cluster, leader);
    Words set = {"SADD", "set"};
    Words hash = {"HSET", "hash"};
    for (int i = 0; i < 100; ++i) {
      set.push_back("member " + std::to_string(i));
      hash.insert(hash.end(), {set.back(), "value"});
    }
    const std::string huge = HugeValue();
    for (const Words& write :
         {set, hash, Words{"RPUSH", "list", kValue}, Words{"SET", "huge", huge},
          Words{"SET", "string", kValue}, Words{"SET", "changed", kValue},
          Words{"SET", "small", "value"}, Words{"HSET", "expiring", "field", kValue},
          Words{"HEXPIRE", "expiring", "9999", "FIELDS", "1", "field"}})
      REQUIRE(!IsError(client.Insist(write)));
    if (is_cold) fleet.Ask(follower, {"DEBUG", "TIERING", "FORCE"});
    fleet.Run(kSecond);

    OvertakeAndLoseValues(fleet, follower, [&] {
      client.Insist({"SETRANGE", "changed", "0", "new"});
      client.Insist({"PEXPIREAT", "string", "99999999999999"});
    });
    CatchUpBySnapshot(fleet, follower);
    fleet.Until([&] { return HasUnreadable(fleet, leader, 1); }, 100 * kSecond);

    CHECK((client.Insist({"GET", "string"}).text == kValue));
    CHECK(client.Insist({"PEXPIRETIME", "string"}).text == "99999999999999");
    CHECK((client.Insist({"GET", "huge"}).text == huge));
    CHECK(client.Insist({"GET", "small"}).text == "value");
    CHECK((client.Insist({"LINDEX", "list", "0"}).text == kValue));
    CHECK(client.Insist({"HGET", "hash", "member 7"}).text == "value");
    CHECK((client.Insist({"HGET", "expiring", "field"}).text == kValue));
    CHECK(client.Insist({"SISMEMBER", "set", "member 7"}).text == "1");
    CHECK(client.Insist({"GET", "changed"}).text.substr(0, 24) == "ERR The value is damaged");
  }
}

TEST_CASE("value repair: a snapshot waits for a follower's read error to pass, but not for ever") {
  for (const bool passes : {true, false}) {
    CAPTURE(passes);
    Fleet fleet(PlanWithShortLog());
    fleet.Form();
    const Seat leader = fleet.Leader(0);
    const Seat follower = leader % 3 + 1;
    Client(fleet.cluster).Insist({"SET", "key", kValue});
    fleet.Run(kSecond);
    fleet.Ask(follower, {"DEBUG", "TIERING", "FORCE"});
    fleet.Run(kSecond);
    OvertakeAndLoseValues(fleet, follower, [] {});
    // The snapshot then comes at once, and the follower's error is new.
    REQUIRE(IsError(Client(fleet.cluster, leader).Insist({"GET", "key"})));
    fleet.Run(20 * kSecond);
    BreakValueFiles(fleet, follower);
    fleet.cluster.network.Heal();
    REQUIRE(fleet.Until([&] { return fleet.Logged(follower, "receives a snapshot"); }));
    fleet.Run(2 * kSecond);
    if (passes) MendValueFiles(fleet, follower);
    CatchUpBySnapshot(fleet, follower);
    fleet.Until([&] { return HasUnreadable(fleet, leader, 0); }, 20 * kSecond);
    CHECK((Client(fleet.cluster, leader).Insist({"GET", "key"}).text == kValue) == passes);
  }
}

TEST_CASE("value repair: a follower keeps its last intact copy although it is short of memory") {
  for (const bool is_cold : {true, false}) {
    CAPTURE(is_cold);
    Plan plan = PlanWithShortLog();
    plan.hardware.container_bytes = 256 << 20;
    Fleet fleet(plan);
    fleet.Form();
    const Seat leader = fleet.Leader(0);
    const Seat follower = leader % 3 + 1;
    const std::string huge = HugeValue();
    Client(fleet.cluster).Insist({"SET", "huge", huge});
    if (is_cold) fleet.Ask(follower, {"DEBUG", "TIERING", "FORCE"});
    fleet.Run(kSecond);
    OvertakeAndLoseValues(fleet, follower, [] {});
    fleet.cluster.network.Heal();
    fleet.Run(4 * kSecond);  // It applies the entries that were on their way, which takes memory.
    REQUIRE_FALSE(fleet.Logged(follower, "receives a snapshot"));
    fleet.node(follower).faults.fragmented_bytes = plan.hardware.container_bytes;
    REQUIRE(fleet.Until([&] { return fleet.Logged(follower, "receives a snapshot"); }));
    fleet.Run(2 * kSecond);
    fleet.node(follower).faults.fragmented_bytes = 0;
    CatchUpBySnapshot(fleet, follower);
    fleet.Until([&] { return HasUnreadable(fleet, leader, 0); }, 20 * kSecond);
    CHECK((Client(fleet.cluster, leader).Insist({"GET", "huge"}).text == huge));
  }
}

TEST_CASE("value repair: the scrub repairs values that nobody reads") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  WriteCold(fleet, "key", kValue);
  BreakValueFiles(fleet, 1);
  CHECK(fleet.Until([&] { return fleet.Logged(1, "from a peer db=0 key=\"key\""); }, 90 * kSecond));
}

TEST_CASE("value repair: a value in blocks is repaired, and outlives a power failure") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  std::string huge;
  while (huge.size() < (3 << 20)) huge += std::to_string(huge.size());
  WriteCold(fleet, "key", huge);
  const Seat leader = fleet.Leader(0);
  BreakValueFiles(fleet, leader);
  REQUIRE(!IsError(Client(fleet.cluster).Insist({"APPEND", "key", "tail"})));
  CHECK(fleet.Logged(leader, "has repaired a value from a peer"));
  for (const auto& node : fleet.cluster.nodes()) node->LosePower();
  fleet.cluster.Start();
  CHECK((Client(fleet.cluster).Insist({"GET", "key"}).text == huge + "tail"));
  fleet.cluster.Settle();
}

TEST_CASE("value repair: keys that are lost everywhere reach a new partition as such") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  WriteCold(fleet, "key", kValue);
  for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
  Client client(fleet.cluster);
  REQUIRE(IsError(client.Insist({"GET", "key"})));
  client.Insist({"CLUSTER", "ISOLATE", std::to_string(discovery::SlotOf("key"))});
  REQUIRE(fleet.Until([&] { return fleet.cluster.PartitionOf("key") != 0; }));
  fleet.AwaitWhole();
  CHECK(client.Insist({"GET", "key"}).text.starts_with("ERR The value is damaged"));
  CHECK(client.Insist({"UNREADABLE", "DELETE"}).text != "0");
  CHECK(TextOf(client.Insist({"GET", "key"})) == "nil");
}

TEST_CASE("value repair: commands wait again if a lost value is written and damaged again") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  WriteCold(fleet, "key", kValue);
  for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
  const Reply reply = Client(fleet.cluster).Insist({"GET", "key"});
  REQUIRE(reply.text.substr(0, 24) == "ERR The value is damaged");
  CheckReadsWait(fleet, /*distance=*/1);
}

TEST_CASE("value repair: values that are lost everywhere hold up no other, and are reported") {
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  Words read_all = {"MGET"};
  for (const char byte : {'a', 'b', 'c', 'd', 'e'}) {  // More than a partition fetches at once.
    read_all.push_back(std::string("{lost}") + byte);
    WriteCold(fleet, read_all.back(), std::string(900'000, byte));
  }
  for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
  WriteCold(fleet, "intact", kValue);
  const auto read_lost = [&] {
    const Reply reply = Client(fleet.cluster).Insist(read_all);
    CHECK(reply.text.substr(0, 24) == "ERR The value is damaged");
  };
  const auto read_intact = [&] {
    fleet.Run(kSecond);
    const Time began = fleet.cluster.now();
    CHECK(Client(fleet.cluster).Insist({"GET", "intact"}).text == kValue);
    CHECK(fleet.cluster.now() - began < kSecond);
  };
  fleet.cluster.Together({read_lost, read_intact});
  CheckReadsWait(fleet, /*distance=*/1);
}

TEST_CASE("value repair: a lost value is reported while other keys with that value are read") {
  constexpr int kOtherKeys = 40;
  Fleet fleet(TieredPlan("noeviction"));
  fleet.Form();
  WriteCold(fleet, "lost", kValue);
  for (Seat seat = 1; seat <= 3; ++seat) BreakValueFiles(fleet, seat);
  for (int i = 1; i < kOtherKeys; ++i)
    Client(fleet.cluster).Insist({"SET", std::to_string(i), kValue});
  WriteCold(fleet, "0", kValue);
  int reads = 0;
  const auto read_lost = [&] {
    const Reply reply = Client(fleet.cluster).Insist({"GET", "lost"});
    CHECK(reply.text.substr(0, 24) == "ERR The value is damaged");
    CHECK(reads < kOtherKeys);
  };
  const auto read_others = [&] {
    for (; reads < kOtherKeys; ++reads) {
      fleet.Run(kSecond);
      CHECK(Client(fleet.cluster).Insist({"GET", std::to_string(reads)}).text == kValue);
    }
  };
  fleet.cluster.Together({read_lost, read_others});
}

}  // namespace
}  // namespace sim
