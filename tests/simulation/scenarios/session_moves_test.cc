// Clients notice nothing while slots move between the partitions of their node.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>

#include "server/cluster/membership/control_access.h"
#include "tests/harness/seed.h"
#include "tests/simulation/scenarios/session_rig.h"

namespace sim {
namespace {

using discovery::SlotSet;

// Writes moves into the registry, and the controller completes them. Key b is in partition 0, c in
// 1, and a in 2.
class MovingRig final : private NodeObserver, public SessionRig {
 public:
  explicit MovingRig(ServerMode mode = ServerMode::kOneRedis, uint32_t threads = 2,
                     uint64_t seed = 1)
      : SessionRig({.mode = mode, .threads = threads, .partitions = 3, .seed = seed}) {
    cluster.Observe(*this);
  }

  const discovery::PartitionMap& map() { return node().registry()->map; }
  bool moving() {
    return !map().moves().empty() ||
           std::ranges::any_of(std::array{0U, 1U, 2U}, [this](uint32_t id) {
             return host(id).state().map() != map() || !host(id).slots().idle();
           });
  }

  void Begin(uint32_t from, uint32_t to, const SlotSet& slots) {
    server::Registry next = *node().registry();
    next.map.Plan(from, to, slots);
    const uint64_t before = next.revision++;
    node().Post(0, [this, before, text = server::Encode(next)] {
      host(server::kControlGroup).Submit(server::EditRegistry(before, text, [](bool ok) {
        CHECK(ok);
      }));
    });
    REQUIRE(RunUntil([&] { return node().registry()->revision > before; }));
  }
  void Begin(std::string_view key, uint32_t to) {
    const uint16_t slot = discovery::SlotOf(key);
    Begin(map().PartitionOf(slot), to, SlotSet(slot, slot));
  }
  // The controller's shard then stalls until Finish, so the map stays as it is.
  void AwaitDecision() {
    awaits_decision_ = true;
    REQUIRE(RunUntil([this] { return !awaits_decision_; }));
  }
  void Finish() {
    Resume();
    REQUIRE(RunUntil([this] { return !moving(); }));
    Run(100);
  }
  void Move(std::string_view key, uint32_t to) {
    Begin(key, to);
    Finish();
  }

 private:
  void OnSlotsMoved(NodeMachine&, const server::PartitionHost&, discovery::SlotEpoch) override {
    if (std::exchange(awaits_decision_, false)) Stall(0);
  }

  bool awaits_decision_ = false;
};

class RandomMoves {
 public:
  RandomMoves(uint64_t seed, ServerMode mode) : random_(seed), rig_(mode, /*threads=*/2, seed) {
    rig_.node().faults.cpu_delay_max =
        2 * kMillisecond;  // The shards get each map at different times.
  }

  uint64_t moves() { return rig_.cluster.tally.sums["moves: decided"]; }

  // From now on only the controller plans moves.
  void KeepTogether(const std::string& patterns) {
    moves_slots_ = false;
    REQUIRE(AskUntilEnd(rig_, client_, "config set keep-together '" + patterns + "';echo end")
                .starts_with("+OK"));
  }

  void ComparePipeline(bool spans) {
    std::string pipeline;
    for (size_t i = Below(12); i > 0; --i) pipeline += Expand(spans) + ";";
    pipeline += "echo end";
    CAPTURE(pipeline);
    if (moves_slots_ && !rig_.moving()) PlanMove();
    rig_.Run(static_cast<int64_t>(Below(5)));
    REQUIRE(AskUntilEnd(rig_, client_, pipeline) == AskUntilEnd(single_, reference_, pipeline));
  }

 private:
  size_t Below(size_t limit) { return random_.Below(limit); }

  std::string Expand(bool spans) {
    static constexpr std::string_view kOnOneKey[] = {
        "incr n#",
        "get n#",
        "append s# x",
        "rpush l# 1 2 3",
        "lpop l#",
        "del n#",
        "lrange l# 0 -1",
        "rpush l1 7;blpop l1 0",
        "strlen s#",
        "dbsize",
        "eval \"return redis.call('incr', KEYS[1])\" 1 n#"};
    static constexpr std::string_view kOnSeveral[] = {
        "mset n# 1 n# 2",
        "mget n# n# n#",
        "del n# s# l#",
        "rename n# n#",
        "lmove l# l# left right",
        "multi;incr n#;rpush l# 4;get n#;exec",
        "multi;rename s# s#;incr n#;exec",
        "rpush l0 8;blpop l# l0 0",
        "eval \"return redis.call('incr', 'n#') + redis.call('incr', 'n#')\" 0",
        "swapdb 0 1;swapdb 0 1"};
    if (spans && Below(300) == 0) return "flushall";
    std::string text(spans && Below(3) == 0 ? kOnSeveral[Below(std::size(kOnSeveral))]
                                            : kOnOneKey[Below(std::size(kOnOneKey))]);
    for (char& c : text) c = c == '#' ? static_cast<char>('0' + Below(8)) : c;
    return text;
  }

  // Half of the moves gather the slots in partition 0, so that it often has them all.
  void PlanMove() {
    const bool gathers = ++plans_ % 16 >= 8;
    const auto from = static_cast<uint32_t>(Below(3));
    const auto to = static_cast<uint32_t>(gathers ? 0 : Below(3));
    const auto first = static_cast<uint16_t>(Below(discovery::kSlots / 2));
    const SlotSet kept =
        gathers ? SlotSet() : SlotSet(first, static_cast<uint16_t>(first + discovery::kSlots / 2));
    const SlotSet slots = rig_.map().SlotsOf(from).Without(kept);
    if (from != to && !slots.empty()) rig_.Begin(from, to, slots);
  }

  static std::string AskUntilEnd(SessionRig& rig, RawConnection& client,
                                 const std::string& pipeline) {
    SessionRig::Send(client, pipeline);
    std::string output;
    rig.RunUntil([&] { return (output += client.TakeOutput()).ends_with("end\r\n"); });
    REQUIRE(output.ends_with("end\r\n"));
    return output;
  }

  Random random_;
  int plans_ = 0;
  bool moves_slots_ = true;
  MovingRig rig_;
  SessionRig single_;
  RawConnection& client_ = rig_.Connect();
  RawConnection& reference_ = single_.Connect();
};

TEST_CASE("moves: pipelines get a single server's replies while slots keep moving") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  for (const ServerMode mode : {ServerMode::kOneRedis, ServerMode::kCluster}) {
    CAPTURE(mode);
    RandomMoves test(seed, mode);
    for (int i = 0; i < 5000 && test.moves() < 15; ++i)
      test.ComparePipeline(/*spans=*/mode == ServerMode::kOneRedis);
    CHECK(test.moves() >= 15);
  }
}

TEST_CASE("moves: pipelines get a single server's replies while keys gather and spread") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  RandomMoves test(seed, ServerMode::kOneRedis);
  for (const auto& [patterns, moves] : {std::pair("n* l1", 2U), {"l* s*", 4U}, {"no", 2U}}) {
    const uint64_t wanted = test.moves() + moves;
    test.KeepTogether(patterns);
    for (int i = 0; i < 5000 && test.moves() < wanted; ++i) test.ComparePipeline(/*spans=*/true);
    CHECK(test.moves() >= wanted);
  }
}

TEST_CASE("moves: DBSIZE does not overtake a write that a move has turned into a transaction") {
  MovingRig rig(ServerMode::kOneRedis, /*threads=*/3);
  RawConnection& client = rig.Connect(1);
  rig.Begin("c", 2);
  rig.AwaitDecision();
  CHECK(rig.Ask(client, "mset c 1 z 1;dbsize") == "");
  rig.Finish();
  CHECK(client.TakeOutput() == "+OK\r\n:2\r\n");
}

TEST_CASE("moves: commands wait from the decision until their node has the map") {
  MovingRig rig(ServerMode::kOneRedis, /*threads=*/3);
  RawConnection& client = rig.Connect(1);
  CHECK(rig.Ask(client, "set c 1") == "+OK|");
  rig.Begin("c", 2);
  rig.AwaitDecision();
  CHECK(rig.Ask(client, "incr c;get c") == "");
  rig.Finish();
  CHECK(rig.Output(client) == ":2|$1|2|");
}

TEST_CASE("moves: no command sees the keys that have arrived or are left behind") {
  MovingRig rig;
  CHECK(rig.Ask("set b 1") == "+OK|");
  rig.Begin("b", 1);
  rig.AwaitDecision();
  const storage::Database& arrived = rig.host(1).keyspace().database(0);
  CHECK(arrived.size() == 1);
  CHECK(arrived.Visible().keys == 0);
  rig.Finish();
  CHECK(rig.Ask("dbsize;keys *;randomkey") == ":1|*1|$1|b|$1|b|");
  CHECK(rig.host(0).keyspace().size() == 0);
}

TEST_CASE("moves: a blocked client waits on at the new owner, for the rest of its timeout") {
  MovingRig rig;
  RawConnection& one = rig.Connect();
  RawConnection& two = rig.Connect(1);
  RawConnection& late = rig.Connect();
  CHECK(rig.Ask(one, "blpop b 0") == "");
  CHECK(rig.Ask(two, "blpop {b}2 a 0") == "");
  CHECK(rig.Ask(late, "blpop {b}3 3") == "");
  rig.Run(2000);
  rig.Move("b", 1);
  CHECK(rig.Ask("rpush b x;rpush {b}2 y") == ":1|:1|");
  rig.Run(100);
  CHECK(rig.Output(one) == "*2|$1|b|$1|x|");
  CHECK(rig.Output(two) == "*2|$4|{b}2|$1|y|");
  rig.Run(1100);
  CHECK(rig.Output(late) == "*-1|");
}

TEST_CASE("moves: a write at the new owner fails the transaction that watched the key") {
  for (const ServerMode mode : {ServerMode::kOneRedis, ServerMode::kCluster}) {
    MovingRig rig(mode);
    RawConnection& client = rig.Connect();
    CHECK(rig.Ask(client, "watch b") == "+OK|");
    rig.Move("b", 1);
    CHECK(rig.Ask("set b 1") == "+OK|");
    CHECK(rig.Ask(client, "multi;set b 2;exec") == "+OK|+QUEUED|*-1|");
    CHECK(rig.Ask(client, "watch b;multi;set b 2;exec") == "+OK|+OK|+QUEUED|*1|+OK|");
  }
}

TEST_CASE("moves: a watch lasts until its key changes, wherever the key goes") {
  MovingRig rig;
  RawConnection& client = rig.Connect();
  CHECK(rig.Ask("set b 1") == "+OK|");
  CHECK(rig.Ask(client, "watch b {b}absent") == "+OK|");
  std::string expected = "+OK|+QUEUED|*1|+OK|";
  SUBCASE("the key moves") { rig.Move("b", 1); }
  SUBCASE("it moves on, and back") {
    for (const uint32_t to : {1U, 2U, 0U}) rig.Move("b", to);
  }
  SUBCASE("another key moves") { rig.Move("f", 1); }
  SUBCASE("it is written during the move") {
    RawConnection& writer = rig.Connect();
    rig.Stall(1);  // The target takes no keys yet.
    rig.Begin("b", 1);
    CHECK(rig.Ask(writer, "set b 1") == "+OK|");
    rig.Finish();
    expected = "+OK|+QUEUED|*-1|";
  }
  SUBCASE("it is written between two moves") {
    rig.Move("b", 1);
    CHECK(rig.Ask("set {b}absent 1;del {b}absent") == "+OK|:1|");
    rig.Move("b", 0);
    expected = "+OK|+QUEUED|*-1|";
  }
  CHECK(rig.Ask(client, "multi;set b 2;exec") == expected);
}

TEST_CASE("moves: a watch that meets the decision begins at the new owner") {
  MovingRig rig(ServerMode::kOneRedis, /*threads=*/3);
  RawConnection& client = rig.Connect(1);
  rig.Begin("c", 2);
  rig.AwaitDecision();
  SessionRig::Send(client, "watch c;get c;multi;set c 2;exec");
  rig.Run(10);
  rig.Finish();
  CHECK(rig.Output(client) == "+OK|$-1|+OK|+QUEUED|*1|+OK|");
}

TEST_CASE("moves: a client of Redis Cluster keeps its watch on a key that stays") {
  MovingRig rig(ServerMode::kCluster);
  RawConnection& client = rig.Connect();
  REQUIRE(rig.map().PartitionOf(discovery::SlotOf("f")) == 0);
  CHECK(rig.Ask(client, "watch b") == "+OK|");
  rig.Move("f", 1);
  CHECK(rig.Ask(client, "multi;set b 2;exec") == "+OK|+QUEUED|*1|+OK|");
}

TEST_CASE("moves: tags and deadlines move with their keys") {
  MovingRig rig;
  CHECK(rig.Ask("set b 1 ex 100;cache.tag b t;set {b}2 1 px 5000") == "+OK|:1|+OK|");
  rig.Move("b", 1);
  rig.Run(5000);
  CHECK(rig.Ask("exists b {b}2") == ":1|");
  RawConnection& client = rig.Connect();
  SessionRig::Send(client, "cache.invalidate t");
  rig.Run(100);
  CHECK(rig.Output(client) == ":1|");
  CHECK(rig.Ask("exists b") == ":0|");
}

}  // namespace

}  // namespace sim
