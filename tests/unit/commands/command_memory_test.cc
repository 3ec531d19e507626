// Commands under a small memory budget.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>

#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/fixed_budget.h"

namespace server {
namespace {

struct ShortOfMemory : Replica {
  ShortOfMemory() : Replica(1) {
    Lead({"set", "string", std::string(1 << 20, 'x')});
    Lead({"set", "short", std::string(500, 'x')});
    for (int i = 1; i <= 600; ++i) {
      const std::string member = std::string(1000, 'm') + std::to_string(i);
      Lead({"rpush", "list", member});
      Lead({"sadd", "set", member});
      Lead({"geoadd", "zset", "1", "1", member});
      Lead({"xadd", "stream", std::to_string(i), "field", member});
    }
    log.Take();
    memory = budget;
  }

  FixedBudget budget{256 << 10};
};

}  // namespace

TEST_CASE("command memory: a command without room changes nothing, and runs with room") {
  ShortOfMemory node;
  for (const Words& words :
       std::vector<Words>{{"setrange", "to", "1000000", "x"},
                          {"setbit", "to", "8000000", "1"},
                          {"bitfield", "to", "set", "u8", "8000000", "1"},
                          {"bitop", "not", "to", "string"},
                          {"lcs", "short", "short"},
                          {"copy", "set", "to"},
                          {"sort", "list", "alpha", "store", "to"},
                          {"sunion", "set"},
                          {"sdiff", "set"},
                          {"sinterstore", "to", "set"},
                          {"zunionstore", "to", "1", "zset"},
                          {"zinter", "2", "zset", "set"},
                          {"zdiff", "1", "zset"},
                          {"zrangestore", "to", "zset", "0", "-1"},
                          {"georadius", "zset", "1", "1", "9", "km", "store", "to"},
                          {"sscan", "set", "0", "count", "9999"},
                          {"spop", "set", "500"}}) {
    CAPTURE(words[0]);
    node.budget.bytes_max = 256 << 10;
    CHECK(node.Lead(words).starts_with("-OOM "));
    CHECK_FALSE(node.changes.any);
    node.budget.bytes_max = 64 << 20;
    CHECK(node.Lead(words)[0] != '-');
    CHECK(node.budget.held_bytes == 0);
    node.Lead({"del", "to"});
  }
}

TEST_CASE("command memory: applying, counting and removing need no room") {
  ShortOfMemory node;
  node.budget.bytes_max = 0;
  CHECK(node.Follow({"sunionstore", "to", "set"}).starts_with("-OOM"));  // It ends the link.
  node.Apply({{.database = 0, .words = {"sunionstore", "to", "set"}}});
  CHECK(node.Lead({"scard", "to"}) == ":600\r\n");
  CHECK(node.Lead({"zintercard", "2", "zset", "set"}) == ":600\r\n");
  CHECK(node.Lead({"zremrangebyrank", "zset", "1", "-2"}) == ":598\r\n");
  CHECK(node.Lead({"zcard", "zset"}) == ":2\r\n");
}

TEST_CASE("command memory: a group gets a large stream in several reads") {
  ShortOfMemory node;
  node.Lead({"xgroup", "create", "stream", "g", "0"});
  int reads = 0;
  while (node.Lead({"xreadgroup", "group", "g", "c", "streams", "stream", ">"}) != "*-1\r\n")
    REQUIRE(++reads < 100);
  CHECK(reads > 1);
  CHECK(node.Lead({"xpending", "stream", "g"}).starts_with("*4\r\n:600\r\n"));
}

TEST_CASE("command memory: LREM removes the same in batches as at once") {
  std::mt19937 random(1);
  for (const int count : {0, 1, -1, 4096, 9000, -9000}) {
    CAPTURE(count);
    Words push = {"rpush", "list"};
    for (int i = 0; i < 15'000; ++i) push.push_back(random() % 3 != 0 ? "x" : std::to_string(i));
    Replica node(1);
    node.Lead(push);
    node.Lead({"lrem", "list", std::to_string(count), "x"});

    int left = count == 0 ? 15'000 : std::abs(count);
    if (count < 0) std::ranges::reverse(push);
    std::erase_if(push, [&](const std::string& word) { return word == "x" && left-- > 0; });
    if (count < 0) std::ranges::reverse(push);
    Replica model(1);
    model.Lead(push);
    CHECK(Dump(node.keyspace) == Dump(model.keyspace));
  }
}

TEST_CASE("command memory: expired fields are never visible") {
  ShortOfMemory node;
  for (int i = 0; i < 200; ++i) {
    const std::string field = std::string(1000, 'f') + std::to_string(i);
    for (const char* key : {"all", "most"})
      node.Lead({"hsetex", key, "px", "5", "fields", "1", field, "v"});
  }
  node.Lead({"hsetex", "most", "px", "5000", "fields", "1", "stays", "v"});
  node.now_ms += 10;
  node.budget.bytes_max = 0;
  CHECK(node.Lead({"exists", "all"}) == ":0\r\n");
  node.Lead({"rpush", "names", "most"});
  const std::string last = "*->" + std::string(1000, 'f') + "99";
  CHECK(node.Lead({"sort", "names", "alpha", "get", last}) == "*1\r\n$-1\r\n");
  CHECK(node.Lead({"hlen", "most"}) == ":1\r\n");
}

TEST_CASE("command memory: a hash works while many of its fields wait for their deletion") {
  for (const size_t budget_bytes : {size_t{0}, SIZE_MAX / 4}) {
    ShortOfMemory node;
    Words fill = {"hsetex", "h", "px", "5", "fields", "80000"};
    for (int i = 0; i < 80'000; ++i) fill.insert(fill.end(), {std::to_string(900'000 + i), "7"});
    node.budget.bytes_max = SIZE_MAX / 4;
    node.Lead(fill);
    node.Lead({"hset", "h", "k", "v"});
    Replica follower(2);
    follower.Apply(node.log.Take());
    node.now_ms += 10;
    node.budget.bytes_max = budget_bytes;
    for (const auto& [words, reply] : std::vector<std::pair<Words, std::string>>{
             {{"hget", "h", "k"}, "$1\r\nv\r\n"},
             {{"hget", "h", "979999"}, "$-1\r\n"},
             {{"hlen", "h"}, ":1\r\n"},
             {{"hkeys", "h"}, "*1\r\n$1\r\nk\r\n"},
             {{"hrandfield", "h"}, "$1\r\nk\r\n"},
             {{"hrandfield", "h", "5"}, "*1\r\n$1\r\nk\r\n"},
             {{"hscan", "h", "0", "count", "99999", "novalues"},
              "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n"},
             {{"hincrby", "h", "979998", "1"}, ":1\r\n"},
             {{"hsetnx", "h", "979997", "1"}, ":1\r\n"},
             {{"hdel", "h", "979996", "979996"}, ":0\r\n"},
             {{"hpersist", "h", "fields", "1", "979995"}, "*1\r\n:-2\r\n"},
             {{"hlen", "h"}, ":3\r\n"}}) {
      const std::string name = words[0];
      CAPTURE(name);
      CHECK(node.Lead(words) == reply);
      follower.Apply(node.log.Take());
    }
    const auto size_in = [](Replica& replica) {
      return replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash("h"))->hash().size();
    };
    CHECK(size_in(node) > 3);
    CHECK(size_in(follower) == size_in(node));
  }
}

TEST_CASE("command memory: SPOP pops the whole count or nothing") {
  ShortOfMemory node;
  for (int round = 0; round < 30; ++round) {
    Words add = {"sadd", "mixed", std::string(100'000, 'x')};
    for (int i = 0; i < 100; ++i) add.push_back(std::to_string(i));
    node.Lead(add);
    const bool refused = node.Lead({"spop", "mixed", "20"}).starts_with("-OOM ");
    CHECK(node.Lead({"scard", "mixed"}) == (refused ? ":101\r\n" : ":81\r\n"));
  }
}

TEST_CASE("command memory: an exact trim is complete or refused") {
  ShortOfMemory node;
  node.budget.bytes_max = 64 << 20;
  for (const char* group : {"g", "h"}) {
    node.Lead({"xgroup", "create", "stream", group, "0"});
    node.Lead({"xreadgroup", "group", group, "c", "streams", "stream", ">"});
  }
  node.budget.bytes_max = 0;
  CHECK(node.Lead({"xtrim", "stream", "maxlen", "0", "delref"}).starts_with("-OOM "));
  CHECK(node.Lead({"xadd", "stream", "delref", "maxlen", "0", "*", "f", "v"}).starts_with("-OOM "));
  CHECK(node.Lead({"xtrim", "stream", "maxlen", "0"}) == ":600\r\n");
}

TEST_CASE("command memory: an error quotes only the start of a huge argument") {
  Replica node(1);
  const std::string huge(1 << 20, 'x');
  CHECK(node.Lead({"expire", "k", "1", huge}).size() < 20'000);
  CHECK(node.Lead({"xpending", huge, huge}).size() < 20'000);
}

}  // namespace server
