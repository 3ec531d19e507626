// A follower that applies the leader's logged effects ends up with the same contents.
#include <cstdlib>
#include <random>

#include "tests/unit/partition/commands_harness.h"

namespace server {
namespace {

std::string Joined(const Words& words) {
  std::string text;
  for (const std::string& word : words) text += word + " ";
  return text;
}

uint64_t Seed() {
  const char* given = std::getenv("LOOM_SEED");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : std::random_device{}();
}

// Generates calls that often conflict: few keys, few members, values of all kinds.
class Generator {
 public:
  explicit Generator(uint64_t seed) : engine_(seed) {}

  size_t Below(size_t limit) { return engine_() % limit; }

  // Returns a call with the command's required arguments, and sometimes more.
  Words Next(int64_t now_ms) {
    const Pattern& pattern = kPatterns[Below(std::size(kPatterns))];
    Words words;
    size_t begin = 0;
    const std::string_view text = pattern;
    while (begin < text.size()) {
      size_t end = text.find(' ', begin);
      if (end == std::string_view::npos) end = text.size();
      Expand(text.substr(begin, end - begin), now_ms, words);
      begin = end + 1;
    }
    return words;
  }

 private:
  using Pattern = std::string_view;

  // k key, v value, i integer, f float, m member, s score, t seconds, p milliseconds, T and P the
  // same as Unix time, n small count, e a stream's next id, I a recent one, |: one of the words,
  // ?word: perhaps, +x: one to four times.
  static constexpr Pattern kPatterns[] = {
      "set k v ?nx|xx|get|keepttl",
      "set k v ex t ?nx|xx|get",
      "set k v px p",
      "set k v pxat P",
      "set k v exat T ?xx",
      "set k i",
      "get k",
      "getset k v",
      "getdel k",
      "getex k",
      "getex k ex t",
      "getex k pxat P",
      "getex k persist",
      "setnx k v",
      "setex k t v",
      "psetex k p v",
      "mset k v k v",
      "msetnx k v k v",
      "append k v",
      "incr k",
      "decr k",
      "incrby k i",
      "decrby k i",
      "incrbyfloat k f",
      "setrange k n v",
      "del +k",
      "unlink k",
      "rename k k",
      "renamenx k k",
      "copy k k ?replace",
      "copy k k db n ?replace",
      "expire k t",
      "expire k t nx|xx|gt|lt",
      "pexpire k p",
      "expireat k T",
      "pexpireat k P ?gt|lt",
      "persist k",
      "ttl k",
      "hset k m v m v",
      "hmset k m v",
      "hsetnx k m v",
      "hset k m i",
      "hdel k +m",
      "hincrby k m i",
      "hincrbyfloat k m f",
      "hgetall k",
      "hexpire k t nx|xx|gt|lt fields 2 m m",
      "hpexpire k p fields 1 m",
      "hpexpireat k P fields 2 m m",
      "hpersist k fields 1 m",
      "hgetdel k fields 1 m",
      "hgetex k px p fields 1 m",
      "hgetex k persist fields 1 m",
      "hsetex k ?fnx|fxx px p fields 1 m v",
      "hsetex k keepttl fields 2 m v m i",
      "hsetex k pxat P fields 1 m v",
      "lpush k +v",
      "rpush k +v",
      "lpushx k v",
      "rpushx k +v",
      "lpop k",
      "lpop k n",
      "rpop k",
      "rpop k n",
      "lset k i v",
      "linsert k before|after v v",
      "lrem k i v",
      "ltrim k i i",
      "rpoplpush k k",
      "lmove k k left|right left|right",
      "lmpop 2 k k left|right ?count n",
      "blpop k k 1",
      "brpop k 1",
      "blmpop 1 2 k k left|right count 2",
      "blmove k k left|right left|right 1",
      "brpoplpush k k 1",
      "sadd k +m",
      "sadd k +i",
      "srem k +m",
      "spop k",
      "spop k n",
      "smove k k m",
      "sinterstore k k k",
      "sunionstore k k k",
      "sdiffstore k k k",
      "zadd k s m s m",
      "zadd k nx|xx|gt|lt ?ch s m s m",
      "zadd k incr s m",
      "zadd k gt|lt incr s m",
      "zincrby k s m",
      "zrem k +m",
      "zpopmin k",
      "zpopmin k n",
      "zpopmax k n",
      "zmpop 2 k k min|max ?count n",
      "bzpopmin k k 1",
      "bzpopmax k 1",
      "bzmpop 1 2 k k min|max count 2",
      "zrange k 0 -1",
      "zremrangebyrank k i i",
      "zremrangebyscore k s s",
      "zremrangebylex k [a [c",
      "zunionstore k 2 k k weights s s",
      "zinterstore k 2 k k aggregate min|max",
      "zdiffstore k 2 k k",
      "sort k alpha store k",
      "sort k by nosort get # get x* store k",
      "move k n",
      "swapdb n n",
      "delex k ifeq|ifne a",
      "set k v ifeq|ifne a ?get",
      "zrangestore k k 0 -1 ?rev",
      "zrangestore k k -inf +inf byscore limit n n",
      "setbit k n 0|1",
      "bitop and|or|xor k k k",
      "bitop not k k",
      "bitop diff|diff1|andor|one k k k k",
      "msetex 2 k v k v ?nx|xx px p",
      "zunionstore k 2 k k weights s s aggregate count",
      "sort k by x* alpha store k",
      "bitfield k incrby u8 #n i set i5 n i",
      "bitfield k overflow fail incrby i3 n i",
      "pfadd k +m",
      "pfadd k +f",
      "pfcount k",
      "pfmerge k k k",
      "pfdebug todense k",
      "geoadd k ?nx|xx ?ch f f m f f m",
      "georadiusbymember k m 5000 km store|storedist k",
      "geosearchstore k k fromlonlat f f byradius 5000 km ?storedist",
      "xadd k e m v m v",
      "xadd k e m v m v",
      "xadd k maxlen ~|= n e m v",
      "xadd latest maxlen ~|= 3 * m v",
      "xadd latest minid ~ 5 limit n * m v",
      "xtrim k maxlen ~|= n",
      "xtrim k minid ~|= I",
      "xdel k +I",
      "xtrim k maxlen n delref|acked",
      "xackdel k g keepref|delref|acked ids 2 I I",
      "xnack k g silent|fail|fatal ids 2 I I ?force",
      "xadd k idmp a|b m ?nomkstream maxlen n * m v",
      "xadd latest idmpauto a|b * m v",
      "xcfgset k idmp-maxsize|idmp-duration n",
      "xreadgroup group g a|b|c count n claim 0|20 ?noack streams k >",
      "xsetid k e",
      "xgroup create k g 0 ?mkstream",
      "xgroup create k g 0 mkstream",
      "xgroup setid k g I",
      "xgroup destroy k g",
      "xgroup createconsumer k g a|b|c",
      "xgroup delconsumer k g a|b|c",
      "xreadgroup group g a|b|c ?noack streams k >",
      "xreadgroup group g a|b|c count n streams k >",
      "xreadgroup group g a|b|c count n streams k I",
      "xack k g +I",
      "xclaim k g a|b|c 0|20 I I ?force ?justid",
      "xclaim k g a|b|c 0 I idle n retrycount n lastid I",
      "xautoclaim k g a|b|c 0|20 0 count 3",
  };

  void Expand(std::string_view token, int64_t now_ms, Words& words) {
    if (token.starts_with('?')) {
      if (Below(2) == 0) Expand(token.substr(1), now_ms, words);
    } else if (token.starts_with('+')) {
      for (size_t i = 0; i <= Below(4); ++i) Expand(token.substr(1), now_ms, words);
    } else if (token.find('|') != std::string_view::npos) {
      Words choices;
      for (size_t begin = 0; begin <= token.size();) {
        const size_t end = std::min(token.find('|', begin), token.size());
        choices.emplace_back(token.substr(begin, end - begin));
        begin = end + 1;
      }
      words.push_back(choices[Below(choices.size())]);
    } else {
      words.push_back(token.size() == 1 && !words.empty() ? Value(token[0], now_ms)
                                                          : std::string(token));
    }
  }

  std::string Value(char kind, int64_t now_ms) {
    const auto offset = static_cast<int64_t>(Below(4000)) - 500;
    switch (kind) {
      case 'k':
        return "key" + std::to_string(Below(8));
      case 'v':
        return Below(8) == 0 ? std::string(Below(600), 'x') : std::string(1, "abcd"[Below(4)]);
      case 'i':
        return std::to_string(static_cast<int64_t>(Below(9)) - 4);
      case 'f':
        return std::to_string(static_cast<double>(Below(1000)) / 7 - 50);
      case 'm':
        return Below(20) == 0 ? std::string(100, 'm') : std::string(1, "abcdefgh"[Below(8)]);
      case 's':
        return Below(3) == 0 ? "0" : std::to_string(static_cast<double>(Below(100)) / 8 - 5);
      case 't':
        return std::to_string(1 + Below(3));
      case 'p':
        return std::to_string(1 + Below(3000));
      case 'T':
        return std::to_string((now_ms + offset) / 1000);
      case 'P':
        return std::to_string(now_ms + offset);
      case 'n':
        return std::to_string(Below(5));
      case 'e':
        return std::to_string(++newest_);
      case 'I':
        return std::to_string(newest_ - std::min(newest_, Below(40)));
      default:
        return std::string(1, kind);
    }
  }

  std::mt19937_64 engine_;
  size_t newest_ = 0;  // The newest stream entry.
};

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
  const uint64_t seed = Seed();
  CAPTURE(seed);
  Generator generator(seed);
  Replica leader(1);
  Replica follower(2);
  for (int step = 0; step < 10'000; ++step) {
    const Words words = generator.Next(leader.now_ms);
    CAPTURE(step);
    CAPTURE(Joined(words));
    const std::vector<std::string> before = Dump(leader.keyspace);
    leader.Lead(words, /*version=*/2, static_cast<int>(generator.Below(10) == 0));
    const std::vector<Effect> effects = leader.log.Take();
    CAPTURE(effects.size());
    follower.Apply(effects);
    const std::vector<std::string> after = Dump(leader.keyspace);
    REQUIRE(after == Dump(follower.keyspace));
    if (after != before) REQUIRE(!effects.empty());
    leader.now_ms += static_cast<int64_t>(generator.Below(50));
  }
}

TEST_CASE("commands: a master's commands are logged faithfully, even with extreme arguments") {
  const uint64_t seed = Seed();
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
  const std::string now = std::to_string(leader.now_ms);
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
                                               {"set", "grown", "1"},
                                               {"append", "grown", "2"},
                                               {"zadd", "small", "1", "a"}}) {
    leader.Lead(words);
  }
  for (const auto& row :
       std::vector<std::pair<std::string, std::string>>{{"z", "$8\r\nskiplist\r\n"},
                                                        {"h", "$9\r\nhashtable\r\n"},
                                                        {"s", "$9\r\nhashtable\r\n"},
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
