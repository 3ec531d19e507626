// Commands and options that came after Redis 7.0. The replies are those of Redis 8.8 and
// Valkey 9.1.
#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

TEST_CASE("increx: a sum out of bounds changes nothing, or becomes the bound") {
  Replica leader(1);
  CHECK(leader.Lead({"increx", "k", "byint", "5", "ubound", "3", "ex", "9"}) ==
        "*2\r\n:0\r\n:0\r\n");
  CHECK(leader.Lead({"exists", "k"}) == ":0\r\n");
  CHECK(leader.Lead({"increx", "k", "byint", "5", "ubound", "3", "saturate"}) ==
        "*2\r\n:3\r\n:3\r\n");
  CHECK(leader.Lead({"increx", "k", "byfloat", "-9", "lbound", "0.5", "saturate"}) ==
        "*2\r\n$3\r\n0.5\r\n$4\r\n-2.5\r\n");
  leader.Lead({"set", "k", "9223372036854775807"});
  CHECK(leader.Lead({"increx", "k"}) == "*2\r\n:9223372036854775807\r\n:0\r\n");
  CHECK(leader.Lead({"increx", "k", "ubound", "-9", "saturate"}) ==
        "-ERR applied increment would overflow\r\n");
}

TEST_CASE("increx: ENX keeps a deadline, and PERSIST removes it") {
  Replica leader(1);
  leader.Lead({"increx", "k", "ex", "100", "enx"});
  leader.Lead({"increx", "k", "ex", "900", "enx"});
  leader.Lead({"increx", "k"});
  CHECK(leader.Lead({"ttl", "k"}) == ":100\r\n");
  CHECK(leader.Lead({"increx", "k", "persist"}) == "*2\r\n:4\r\n:1\r\n");
  CHECK(leader.Lead({"ttl", "k"}) == ":-1\r\n");
}

TEST_CASE("delifeq: only an equal string is deleted") {
  Replica leader(1);
  leader.Lead({"set", "k", "a"});
  leader.Lead({"rpush", "l", "a"});
  CHECK(leader.Lead({"delifeq", "k", "b"}) == ":0\r\n");
  CHECK(leader.Lead({"delifeq", "k", "a"}) == ":1\r\n");
  CHECK(leader.Lead({"delifeq", "k", ""}) == ":0\r\n");
  CHECK(leader.Lead({"delifeq", "l", "a"}).starts_with("-WRONGTYPE"));
}

TEST_CASE("scans: NOVALUES and NOSCORES return only names") {
  Replica leader(1);
  leader.Lead({"hset", "h", "a", "v"});
  leader.Lead({"zadd", "z", "0.1", "a"});
  const std::string only_name = "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n";
  CHECK(leader.Lead({"hscan", "h", "0", "novalues", "count", "5"}) == only_name);
  CHECK(leader.Lead({"zscan", "z", "0", "match", "a", "noscores"}) == only_name);
  CHECK(leader.Lead({"zscan", "z", "0", "novalues"}).starts_with("-ERR NOVALUES"));
}

TEST_CASE("zrank: WITHSCORE adds the score") {
  Replica leader(1);
  leader.Lead({"zadd", "z", "0.1", "a", "2", "b"});
  CHECK(leader.Lead({"zrevrank", "z", "a", "withscore"}) == "*2\r\n:1\r\n$3\r\n0.1\r\n");
  CHECK(leader.Lead({"zrank", "z", "c", "withscore"}) == "*-1\r\n");
}

TEST_CASE("hgetex: options may follow the fields") {
  Replica leader(1);
  leader.Lead({"hset", "h", "ex", "v"});
  CHECK(leader.Lead({"hgetex", "h", "fields", "1", "ex", "ex", "100"}) == "*1\r\n$1\r\nv\r\n");
  CHECK(leader.Lead({"httl", "h", "fields", "1", "ex"}) == "*1\r\n:100\r\n");
}

TEST_CASE("hash fields: a field that is named twice has already changed the second time") {
  Replica leader(1);
  leader.Lead({"hset", "h", "f", "v"});
  CHECK(leader.Lead({"hexpire", "h", "100", "nx", "fields", "2", "f", "f"}) ==
        "*2\r\n:1\r\n:0\r\n");
  CHECK(leader.Lead({"hpersist", "h", "fields", "2", "f", "f"}) == "*2\r\n:1\r\n:-1\r\n");
  CHECK(leader.Lead({"hgetdel", "h", "fields", "2", "f", "f"}) == "*2\r\n$1\r\nv\r\n$-1\r\n");
}

}  // namespace
}  // namespace server
