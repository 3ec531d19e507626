// Tests expiring hash fields and keys that move between databases.
#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

using Effects = std::vector<Effect>;

TEST_CASE("hash fields: they die by the leader's clock, which logs that they are gone") {
  Replica leader(1);
  Replica follower(2);
  leader.Lead({"hset", "h", "a", "1", "b", "2"});
  CHECK(leader.Lead({"hpexpire", "h", "100", "fields", "2", "a", "none"}) == "*2\r\n:1\r\n:-2\r\n");
  CHECK(leader.Lead({"hpexpire", "h", "200", "fields", "1", "b"}) == "*1\r\n:1\r\n");
  const std::string in_hundred = std::to_string(leader.now_ms + 100);
  const Effects effects = leader.log.Take();
  CHECK(effects[1] == Effect{0, {"hpexpireat", "h", in_hundred, "fields", "1", "a"}});
  follower.Apply(effects);

  leader.now_ms += 100;
  follower.now_ms += 100;
  CHECK(follower.ReadStale({"hget", "h", "a"}) == "$-1\r\n");
  CHECK(follower.ReadStale({"hexists", "h", "a"}) == ":0\r\n");
  CHECK(leader.Lead({"hlen", "h"}) == ":1\r\n");
  CHECK(leader.log.Take() == Effects{{0, {"hdel", "h", "a"}}});
  CHECK(leader.Lead({"hpttl", "h", "fields", "2", "a", "b"}) == "*2\r\n:-2\r\n:100\r\n");
  leader.now_ms += 100;
  CHECK(leader.Lead({"exists", "h"}) == ":0\r\n");
  CHECK(leader.log.Take() == Effects{{0, {"hdel", "h", "b"}}});
}

TEST_CASE("hash fields: a new value ends the time to live, a sum does not") {
  Replica leader(1);
  const auto ttl_after = [&](const Words& words) {
    leader.Lead({"hsetex", "h", "px", "500", "fields", "1", "f", "1"});
    leader.Lead(words);
    return leader.Lead({"hpttl", "h", "fields", "1", "f"});
  };
  CHECK(ttl_after({"hset", "h", "f", "2"}) == "*1\r\n:-1\r\n");
  CHECK(ttl_after({"hsetex", "h", "fields", "1", "f", "2"}) == "*1\r\n:-1\r\n");
  CHECK(ttl_after({"hsetex", "h", "keepttl", "fields", "1", "f", "2"}) == "*1\r\n:500\r\n");
  CHECK(ttl_after({"hincrby", "h", "f", "2"}) == "*1\r\n:500\r\n");
  CHECK(ttl_after({"hincrbyfloat", "h", "f", "0.5"}) == "*1\r\n:500\r\n");
  leader.Lead({"copy", "h", "copy"});
  CHECK(leader.Lead({"hpttl", "copy", "fields", "1", "f"}) == "*1\r\n:500\r\n");
  leader.Lead({"rename", "h", "renamed"});
  leader.Lead({"move", "renamed", "3"});
  CHECK(leader.Lead({"hpttl", "renamed", "fields", "1", "f"}, 2, 3) == "*1\r\n:500\r\n");
  leader.Lead({"swapdb", "3", "0"});
  CHECK(leader.Lead({"hpttl", "renamed", "fields", "1", "f"}) == "*1\r\n:500\r\n");
}

TEST_CASE("hash fields: what is dumped dies when it would have, where it is restored") {
  Replica leader(1);
  leader.Lead({"hset", "h", "a", "1", "b", "2"});
  leader.Lead({"hpexpire", "h", "100", "fields", "1", "a"});
  const std::string reply = leader.Lead({"dump", "h"});
  const size_t begin = reply.find('\n') + 1;
  const std::string payload = reply.substr(begin, reply.size() - begin - 2);
  CHECK(leader.Lead({"restore", "restored", "0", payload}) == "+OK\r\n");
  CHECK(leader.Lead({"hpttl", "restored", "fields", "2", "a", "b"}) == "*2\r\n:100\r\n:-1\r\n");
  leader.now_ms += 100;
  CHECK(leader.Lead({"hlen", "restored"}) == ":1\r\n");
}

TEST_CASE("strings: SET and DELEX compare with what is there") {
  Replica leader(1);
  CHECK(leader.Lead({"set", "k", "v", "ifeq", "v"}) == "$-1\r\n");
  CHECK(leader.Lead({"set", "k", "v", "ifne", "v"}) == "+OK\r\n");
  CHECK(leader.Lead({"set", "k", "w", "ifne", "v"}) == "$-1\r\n");
  CHECK(leader.Lead({"set", "k", "Hello world", "ifeq", "v", "get"}) == "$1\r\nv\r\n");
  CHECK(leader.Lead({"digest", "k"}) == "$16\r\nb6acb9d84a38ff74\r\n");  // Redis's documentation.
  CHECK(leader.Lead({"delex", "k", "ifdne", "b6acb9d84a38ff74"}) == ":0\r\n");
  CHECK(leader.Lead({"delex", "k", "ifdeq", "b6acb9d84a38ff74"}) == ":1\r\n");
  CHECK(leader.keyspace.size() == 0);
}

}  // namespace
}  // namespace server
