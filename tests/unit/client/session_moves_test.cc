// Clients notice nothing while slots move between the partitions of their node.
#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "tests/unit/client/session_fixture.h"
#include "tests/unit/storage/random_seed.h"

namespace {

using discovery::PartitionMap;
using discovery::SlotSet;

// Plays the controller, and the announcements that carry each map to each shard.
struct MovingFixture : SessionFixture {
  explicit MovingFixture(sim::ServerMode mode = sim::ServerMode::kOneRedis)
      : SessionFixture({.mode = mode, .shards = 2, .partitions = 3, .transactions = true}) {}

  void Publish() {
    for (uint32_t shard = 0; shard < 2; ++shard) SetMap(shard, map);
  }
  void CompleteDecided() {
    for (const discovery::SlotEpoch epoch : std::exchange(decided_moves, {}))
      moves += map.Complete(epoch) ? 1 : 0;
  }
  void Begin(std::string_view key, uint32_t to) {
    const uint16_t slot = discovery::SlotOf(key);
    map.Plan(map.PartitionOf(slot), to, SlotSet(slot, slot));
    Publish();
  }
  void AwaitDecision() {
    for (int i = 0; i < 1000 && decided_moves.empty(); ++i) Run(10);
    REQUIRE(!decided_moves.empty());
  }
  void Finish() {
    AwaitDecision();
    CompleteDecided();
    Publish();
    Run(100);
  }
  void Move(std::string_view key, uint32_t to) {
    Begin(key, to);
    Finish();
  }

  PartitionMap map{3};  // Key b is in partition 0, c in 1, and a in 2.
  int moves = 0;
};

class RandomMoves {
 public:
  RandomMoves(uint64_t seed, sim::ServerMode mode) : random_(seed), rig_(mode) {}

  int moves() const { return rig_.moves; }

  void ComparePipeline(bool spans) {
    std::string pipeline;
    for (size_t i = Below(12); i > 0; --i) pipeline += Expand(spans) + ";";
    pipeline += "echo end";
    CAPTURE(pipeline);
    std::string output;
    SessionFixture::Send(client_, pipeline);
    for (int step = 0; step < 20'000 && !output.ends_with("end|"); ++step) {
      Step();
      output += SessionFixture::Output(client_);
    }
    REQUIRE(output == single_.Ask(reference_, pipeline));
  }

 private:
  size_t Below(size_t limit) { return random_() % limit; }

  std::string Expand(bool spans) {
    static constexpr std::string_view kOnOneKey[] = {
        "incr n#",
        "get n#",
        "append s# x",
        "rpush l# 1 2 3",
        "lpop l#",
        "del n#",
        "lrange l# 0 -1",
        "rpush l# 7;blpop l# 0",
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
    const SlotSet slots = rig_.map.SlotsOf(from).Without(kept);
    if (from != to && !slots.empty()) rig_.map.Plan(from, to, slots);
  }

  void Step() {
    const auto shard = static_cast<uint32_t>(Below(2));
    switch (Below(8)) {
      case 0:
        rig_.CompleteDecided();
        if (rig_.map.moves().empty() && Below(10) == 0) PlanMove();
        return rig_.SetMap(shard, rig_.map);
      case 1:
        return rig_.Tick(1 + Below(4));
      case 2:
      case 3:
        return (void)rig_.Replicate();
      case 4:
      case 5:
        while (rig_.server().shards()[shard].Deliver() && Below(4) != 0) continue;
        return;
      default:
        return rig_.EndIteration();
    }
  }

  std::mt19937_64 random_;
  int plans_ = 0;
  MovingFixture rig_;
  SessionFixture single_;
  sim::SimConnection& client_ = rig_.Connect();
  sim::SimConnection& reference_ = single_.Connect();
};

TEST_CASE("moves: pipelines get a single server's replies while slots keep moving") {
  const uint64_t seed = storage::TestSeed(std::random_device{}());
  CAPTURE(seed);
  for (const sim::ServerMode mode : {sim::ServerMode::kOneRedis, sim::ServerMode::kCluster}) {
    CAPTURE(mode);
    RandomMoves test(seed, mode);
    for (int i = 0; i < 150; ++i)
      test.ComparePipeline(/*spans=*/mode == sim::ServerMode::kOneRedis);
    CHECK(test.moves() >= 10);
  }
}

TEST_CASE("moves: commands wait from the decision until their node has the map") {
  MovingFixture rig;
  sim::SimConnection& client = rig.Connect();
  CHECK(rig.Ask(client, "set b 1") == "+OK|");
  rig.Begin("b", 1);
  rig.AwaitDecision();
  CHECK(rig.Ask(client, "incr b;get b") == "");
  rig.Finish();
  CHECK(rig.Output(client) == ":2|$1|2|");
}

TEST_CASE("moves: no command sees the keys that have arrived or are left behind") {
  MovingFixture rig;
  CHECK(rig.Ask("set b 1") == "+OK|");
  rig.Begin("b", 1);
  rig.AwaitDecision();
  const storage::Database& arrived =
      rig.server().ShardOf(1).hosts().Find(1)->keyspace().database(0);
  CHECK(arrived.size() == 1);
  CHECK(arrived.Visible().keys == 0);
  rig.Finish();
  CHECK(rig.Ask("dbsize;keys *;randomkey") == ":1|*1|$1|b|$1|b|");
  CHECK(rig.server().ShardOf(0).hosts().Find(0)->keyspace().size() == 0);
}

TEST_CASE("moves: a blocked client waits on at the new owner, for the rest of its timeout") {
  MovingFixture rig;
  sim::SimConnection& one = rig.Connect();
  sim::SimConnection& two = rig.Connect(1);
  sim::SimConnection& late = rig.Connect();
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
  for (const sim::ServerMode mode : {sim::ServerMode::kOneRedis, sim::ServerMode::kCluster}) {
    MovingFixture rig(mode);
    sim::SimConnection& client = rig.Connect();
    CHECK(rig.Ask(client, "watch b") == "+OK|");
    rig.Move("b", 1);
    CHECK(rig.Ask("set b 1") == "+OK|");
    CHECK(rig.Ask(client, "multi;set b 2;exec") == "+OK|+QUEUED|*-1|");
    CHECK(rig.Ask(client, "watch b;multi;set b 2;exec") == "+OK|+OK|+QUEUED|*1|+OK|");
  }
}

TEST_CASE("moves: a watch lasts until its key changes, wherever the key goes") {
  MovingFixture rig;
  sim::SimConnection& client = rig.Connect();
  CHECK(rig.Ask("set b 1") == "+OK|");
  CHECK(rig.Ask(client, "watch b {b}absent") == "+OK|");
  std::string expected = "+OK|+QUEUED|*1|+OK|";
  SUBCASE("the key moves") { rig.Move("b", 1); }
  SUBCASE("it moves on, and back") {
    for (const uint32_t to : {1U, 2U, 0U}) rig.Move("b", to);
  }
  SUBCASE("another key moves") { rig.Move("f", 1); }
  SUBCASE("it is written during the move") {
    rig.Begin("b", 1);
    CHECK(rig.Ask("set b 1") == "+OK|");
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
  MovingFixture rig;
  sim::SimConnection& client = rig.Connect();
  rig.Begin("b", 1);
  rig.AwaitDecision();
  SessionFixture::Send(client, "watch b;get b;multi;set b 2;exec");
  rig.Run(10);
  rig.Finish();
  CHECK(rig.Output(client) == "+OK|$-1|+OK|+QUEUED|*1|+OK|");
}

TEST_CASE("moves: a client of Redis Cluster keeps its watch on a key that stays") {
  MovingFixture rig(sim::ServerMode::kCluster);
  sim::SimConnection& client = rig.Connect();
  REQUIRE(rig.map.PartitionOf(discovery::SlotOf("f")) == 0);
  CHECK(rig.Ask(client, "watch b") == "+OK|");
  rig.Move("f", 1);
  CHECK(rig.Ask(client, "multi;set b 2;exec") == "+OK|+QUEUED|*1|+OK|");
}

TEST_CASE("moves: tags and deadlines move with their keys") {
  MovingFixture rig;
  CHECK(rig.Ask("set b 1 ex 100;cache.tag b t;set {b}2 1 px 5000") == "+OK|:1|+OK|");
  rig.Move("b", 1);
  rig.Run(5000);
  CHECK(rig.Ask("exists b {b}2") == ":1|");
  sim::SimConnection& client = rig.Connect();
  SessionFixture::Send(client, "cache.invalidate t");
  rig.Run(100);
  CHECK(rig.Output(client) == ":1|");
  CHECK(rig.Ask("exists b") == ":0|");
}

}  // namespace
