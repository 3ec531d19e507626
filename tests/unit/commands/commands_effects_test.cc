// A follower that applies the leader's logged effects ends up with the same contents.
#include "tests/harness/seed.h"
#include "tests/unit/commands/command_generator.h"
#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

TEST_CASE("effects: a key that is due dies before it is overwritten") {
  const std::vector<Words> writes = {{"set", "k", "w"},
                                     {"set", "k", "w", "ex", "9"},
                                     {"setex", "k", "9", "w"},
                                     {"mset", "k", "w"},
                                     {"bitop", "not", "k", "other"}};
  for (const Words& write : writes) {
    CAPTURE(write);
    Replica leader(1);
    leader.Lead({"set", "other", "v"});
    leader.Lead({"set", "k", "v", "px", "5"});
    leader.now_ms += 5;
    leader.log.Take();
    leader.Lead(write);
    CHECK(leader.log.Take().front() == Effect{0, {"del", "k"}});
  }
}

TEST_CASE("commands: the effects a leader logs give a follower the same contents") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Generator generator(seed);
  Replica leader(1);
  Replica follower(2);
  std::vector<std::string> before;
  for (int step = 0; step < 10'000; ++step) {
    const Words words = generator.Next(leader.now_ms);
    CAPTURE(step);
    CAPTURE(Joined(words));
    leader.Lead(words, /*version=*/2, static_cast<int>(generator.Below(10) == 0));
    const std::vector<Effect> effects = leader.log.Take();
    CAPTURE(effects.size());
    follower.Apply(effects);
    std::vector<std::string> after = Dump(leader.keyspace);
    REQUIRE(after == Dump(follower.keyspace));
    if (after != before) REQUIRE(!effects.empty());
    before = std::move(after);
    leader.now_ms += static_cast<int64_t>(generator.Below(50));
  }
}

TEST_CASE("commands: a master's commands are logged faithfully, even with extreme arguments") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  const Words extremes = {"", "0", "-1", "nan", "9223372036854775807", "-9223372036854775808"};
  Generator generator(seed);
  Replica replica(1);
  Replica replayed(2);
  for (int step = 0; step < 10'000; ++step) {
    Words words = generator.Next(replica.now_ms);
    if (words.size() > 2 && generator.Below(3) == 0) {
      words[2 + generator.Below(words.size() - 2)] = extremes[generator.Below(extremes.size())];
    }
    CAPTURE(Joined(words));
    replica.Follow(words);
    replayed.Apply(replica.log.Take());
    REQUIRE(Dump(replica.keyspace) == Dump(replayed.keyspace));
    replica.now_ms += static_cast<int64_t>(generator.Below(50));
  }
}

TEST_CASE("commands: effects are absolute where the clock or chance decides") {
  Replica leader(1);
  const auto effects_of = [&leader](const Words& words) {
    leader.Lead(words);
    return leader.log.Take();
  };
  using Effects = std::vector<Effect>;
  const std::string in_ten = std::to_string(leader.now_ms + 10'000);

  CHECK(effects_of({"SET", "k", "v"}) == Effects{{0, {"SET", "k", "v"}}});
  CHECK(effects_of({"SET", "k", "v", "EX", "10"}) ==
        Effects{{0, {"set", "k", "v", "pxat", in_ten}}});
  CHECK(effects_of({"SETEX", "k", "10", "v"}) == Effects{{0, {"set", "k", "v", "pxat", in_ten}}});
  CHECK(effects_of({"EXPIRE", "k", "10"}) == Effects{{0, {"pexpireat", "k", in_ten}}});
  CHECK(effects_of({"GETEX", "k", "PERSIST"}) == Effects{{0, {"persist", "k"}}});
  CHECK(effects_of({"EXPIRE", "k", "-1"}) == Effects{{0, {"del", "k"}}});
  CHECK(effects_of({"INCRBYFLOAT", "f", "0.5"}) == Effects{{0, {"set", "f", "0.5", "keepttl"}}});
  CHECK(effects_of({"SADD", "s", "one"}) == Effects{{0, {"SADD", "s", "one"}}});
  CHECK(effects_of({"SPOP", "s"}) == Effects{{0, {"srem", "s", "one"}}});
  effects_of({"SADD", "s", "one", "two"});
  CHECK(effects_of({"SPOP", "s", "9"}) == Effects{{0, {"del", "s"}}});
  CHECK(effects_of({"GETDEL", "f"}) == Effects{{0, {"del", "f"}}});
}

TEST_CASE(
    "commands: a HyperLogLog becomes dense when the leader's limit says so, not a follower's") {
  Replica leader(1);
  Replica follower(2);
  for (int i = 0; i < 4000; ++i) {
    leader.Lead({"PFADD", "hll", std::to_string(i)});
    follower.Apply(leader.log.Take());
  }
  CHECK(leader.Lead({"PFDEBUG", "ENCODING", "hll"}) == "+dense\r\n");
  CHECK(Dump(leader.keyspace) == Dump(follower.keyspace));
}

TEST_CASE("commands: DUMP.DIGEST follows the value and the deadline, but not their history") {
  Replica one(1);
  Replica other(2);
  const auto are_equal = [&] {
    return one.Lead({"DUMP.DIGEST", "set"}) == other.Lead({"DUMP.DIGEST", "set"});
  };
  CHECK(one.Lead({"DUMP.DIGEST", "set"}) == "$-1\r\n");
  const std::string long_member(100, 'x');
  one.Lead({"SADD", "set", "1", "2"});
  other.Lead({"SADD", "set", "2", long_member, "1"});
  CHECK_FALSE(are_equal());
  other.Lead({"SREM", "set", long_member});
  CHECK(are_equal());
  other.Lead({"PEXPIREAT", "set", "99999999999999"});
  CHECK_FALSE(are_equal());
}

TEST_CASE("commands: what RESTORE made dies at the same time everywhere") {
  Replica leader(1);
  Replica follower(2);
  leader.Lead({"RPUSH", "list", "a", "1", std::string(100, 'x')});
  const std::string dumped = leader.Lead({"DUMP", "list"});
  const size_t begin = dumped.find("\r\n") + 2;
  const std::string payload = dumped.substr(begin, dumped.size() - begin - 2);
  follower.Apply(leader.log.Take());

  CHECK(leader.Lead({"RESTORE", "list", "0", payload}).starts_with("-BUSYKEY"));
  CHECK(leader.log.Take().empty());
  CHECK(leader.Lead({"RESTORE", "list", "5000", payload, "REPLACE"}) == "+OK\r\n");
  CHECK(leader.Lead({"RESTORE", "other", "0", payload}) == "+OK\r\n");
  follower.Apply(leader.log.Take());
  CHECK(Dump(leader.keyspace) == Dump(follower.keyspace));
  CHECK(leader.Lead({"PTTL", "list"}) == ":5000\r\n");
  CHECK(leader.Lead({"LRANGE", "other", "0", "1"}) == "*2\r\n$1\r\na\r\n$1\r\n1\r\n");

  const std::string past = std::to_string(leader.now_ms - 1);
  CHECK(leader.Lead({"RESTORE", "other", past, payload, "REPLACE", "ABSTTL"}) == "+OK\r\n");
  CHECK(leader.log.Take() == std::vector<Effect>{{0, {"del", "other"}}});
}

TEST_CASE("commands: what changes nothing is not logged") {
  Replica leader(1);
  leader.Lead({"SET", "k", "v"});
  leader.Lead({"SADD", "s", "a"});
  leader.Lead({"ZADD", "z", "1", "a"});
  leader.Lead({"HSET", "h", "f", "v"});
  leader.Lead({"RPUSH", "l", "a", "b"});
  leader.log.Take();
  const Words calls[] = {
      {"SETNX", "k", "w"},
      {"SET", "k", "w", "NX"},
      {"SET", "none", "w", "XX"},
      {"DEL", "none"},
      {"SADD", "s", "a"},
      {"SREM", "s", "b"},
      {"ZADD", "z", "1", "a"},
      {"ZREM", "z", "b"},
      {"HDEL", "h", "g"},
      {"HSETNX", "h", "f", "w"},
      {"LTRIM", "l", "0", "-1"},
      {"LREM", "l", "0", "c"},
      {"PERSIST", "k"},
      {"EXPIRE", "none", "10"},
      {"RENAMENX", "k", "s"},
      {"LPUSHX", "none", "a"},
      {"GETEX", "k"},
      {"SMOVE", "s", "t", "b"},
      {"SETRANGE", "k", "9", ""},
      {"INCR", "h"},
      {"ZADD", "z", "XX", "INCR", "1", "b"},
      {"MSETNX", "k", "1", "n", "2"},
      {"ZREMRANGEBYSCORE", "z", "5", "6"},
      {"SINTERSTORE", "none", "s", "none2"},
      {"SETBIT", "k", "0", "0"},
      {"BITFIELD", "k", "GET", "u8", "100"},
      {"BITOP", "AND", "none", "none2"},
      {"GEOSEARCHSTORE", "none", "none2", "FROMLONLAT", "0", "0", "BYRADIUS", "1", "m"},
  };
  for (const Words& words : calls) {
    CAPTURE(Joined(words));
    leader.Lead(words);
    CHECK(leader.log.Take().empty());
  }
}

TEST_CASE("commands: RANDOMKEY passes over keys that have expired") {
  Replica leader(1);
  for (int i = 0; i < 30'000; ++i) leader.Lead({"set", std::to_string(i), "v", "px", "10"});
  leader.now_ms += 20;
  CHECK(leader.Lead({"randomkey"}) == "$-1\r\n");
  leader.Lead({"set", "k", "v"});
  CHECK(leader.Lead({"randomkey"}) == "$1\r\nk\r\n");
}

TEST_CASE("commands: an expired key is deleted and logged by the leader, hidden by a follower") {
  Replica leader(1);
  leader.Lead({"SET", "k", "v", "PX", "100"});
  leader.log.Take();
  leader.now_ms += 100;
  CHECK(leader.ReadStale({"GET", "k"}) == "$-1\r\n");
  CHECK(leader.keyspace.size() == 1);
  CHECK(leader.log.Take().empty());

  CHECK(leader.Lead({"GET", "k"}) == "$-1\r\n");
  CHECK(leader.keyspace.size() == 0);
  CHECK(leader.log.Take() == std::vector<Effect>{{0, {"del", "k"}}});
}

TEST_CASE("commands: applying sets a deadline that has passed, and leaves the key") {
  Replica follower(1);
  follower.Apply({{0, {"set", "k", "v", "pxat", "5"}}, {0, {"pexpireat", "k", "1"}}});
  CHECK(follower.keyspace.size() == 1);
  follower.Apply({{0, {"incr", "n"}}, {0, {"pexpireat", "n", "1"}}, {0, {"incr", "n"}}});
  CHECK(Dump(follower.keyspace)[1] == "0/n type 0 until 1: 2");
}

TEST_CASE("commands: every read is gated on its keys, and scans on everything") {
  Replica leader(1);
  leader.Lead({"MGET", "a", "b"});
  CHECK(leader.gate.hashes ==
        std::vector<uint64_t>{leader.keyspace.Hash("a").hash, leader.keyspace.Hash("b").hash});
  for (const Words& words : {Words{"DBSIZE"}, {"KEYS", "*"}, {"SCAN", "0"}, {"RANDOMKEY"}}) {
    leader.gate.whole = 0;
    leader.Lead(words);
    CHECK(leader.gate.whole == 1);
  }
}

}  // namespace
TEST_CASE("commands: a copy has the encoding of its original, as in Redis") {
  const std::string longer(65, 'm');
  Replica leader(1);
  for (const Words& words : std::vector<Words>{{"zadd", "z", "1", "a", "2", longer},
                                               {"zrem", "z", longer},
                                               {"hset", "h", "a", "1", "b", longer},
                                               {"hdel", "h", "b"},
                                               {"sadd", "s", "1", "a"},
                                               {"srem", "s", "a"},
                                               {"sadd", "table", "1", longer},
                                               {"srem", "table", longer},
                                               {"set", "grown", "1"},
                                               {"append", "grown", "2"},
                                               {"zadd", "small", "1", "a"}}) {
    leader.Lead(words);
  }
  for (const auto& row :
       std::vector<std::pair<std::string, std::string>>{{"z", "$8\r\nskiplist\r\n"},
                                                        {"h", "$9\r\nhashtable\r\n"},
                                                        {"s", "$8\r\nlistpack\r\n"},
                                                        {"table", "$9\r\nhashtable\r\n"},
                                                        {"grown", "$3\r\nraw\r\n"},
                                                        {"small", "$8\r\nlistpack\r\n"}}) {
    const std::string& key = row.first;
    const std::string& encoding = row.second;
    CAPTURE(key);
    CHECK(leader.Lead({"object", "encoding", key}) == encoding);
    CHECK(leader.Lead({"copy", key, "copy", "replace"}) == ":1\r\n");
    CHECK(leader.Lead({"object", "encoding", "copy"}) == encoding);
  }
}

}  // namespace server
