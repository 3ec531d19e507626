// Tests the order of SORT.
#include "tests/unit/commands/commands_harness.h"

namespace server {

TEST_CASE("commands: SORT BY nosort DESC goes backwards from the end") {
  Replica replica(1);
  replica.Lead({"RPUSH", "list", "a", "b", "c", "d"});
  replica.Lead({"ZADD", "zset", "1", "a", "2", "b", "3", "c", "4", "d"});
  for (const char* key : {"list", "zset"}) {
    CHECK(replica.Lead({"SORT", key, "BY", "nosort"}) ==
          "*4\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\nd\r\n");
    CHECK(replica.Lead({"SORT", key, "BY", "nosort", "DESC", "LIMIT", "1", "2"}) ==
          "*2\r\n$1\r\nc\r\n$1\r\nb\r\n");
    CHECK(replica.Lead({"SORT", key, "BY", "nosort", "DESC", "LIMIT", "3", "9"}) ==
          "*1\r\n$1\r\na\r\n");
  }
}

TEST_CASE("commands: SORT chooses the same members of a set on every replica") {
  Replica one(1);
  Replica other(2);
  for (int i = 0; i < 100; ++i) {
    const std::string member = "m" + std::to_string(i * 37 % 100);
    one.Lead({"SADD", "set", member});
    other.Lead({"SADD", "set", "m" + std::to_string(i)});
  }
  for (const Words& order :
       {Words{"BY", "w_*", "ALPHA"}, {"BY", "w_*"}, {"BY", "nosort"}, {"ALPHA"}}) {
    Words sort = {"SORT", "set", "LIMIT", "0", "5"};
    sort.insert(sort.end(), order.begin(), order.end());
    CHECK(one.Lead(sort) == other.Lead(sort));
    sort.emplace_back("DESC");
    CHECK(one.Lead(sort) == other.Lead(sort));
  }
}

}  // namespace server
