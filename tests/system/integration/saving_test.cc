// Save points: which changes count, and that they trigger a checkpoint. The counts are those of
// redis-server 7.0.15; LOOMCACHE_BINARY=redis-server checks them again.
#include <doctest/doctest.h>

#include <sstream>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

struct Counted {
  int changes;
  const char* command;
};

// In this order, on an empty server.
constexpr Counted kCounted[] = {
    {1, "set a 1"},
    {1, "set a 1"},
    {1, "incr a"},
    {3, "mset a 1 b 2 c 3"},
    {1, "append a x"},
    {2, "del a b nokey"},
    {1, "expire c 10000"},
    {1, "persist c"},
    {1, "getex c ex 10000"},
    {3, "sadd s 1 2 3"},
    {1, "sadd s 3 4"},
    {1, "srem s 1 9"},
    {2, "smove s s2 2"},
    {1, "spop s 1"},
    {1, "spop s"},
    {1, "sunionstore s3 s2 s"},
    {4, "sadd s4 1 2 3 4"},
    {4, "spop s4 10"},
    {8, "rpush l 1 2 3 4 5 6 7 8"},
    {1, "lpop l"},
    {2, "lpop l 2"},
    {2, "ltrim l 1 3"},
    {1, "lrem l 0 6"},
    {1, "lset l 0 x"},
    {1, "lmove l l2 left right"},
    {3, "zadd z 1 a 2 b 3 c"},
    {1, "zadd z 1 a 5 b"},
    {1, "zrem z a"},
    {1, "zpopmin z 1"},
    {1, "zincrby z 1 c"},
    {3, "zadd z 1 a 2 b 3 c"},
    {2, "zremrangebyrank z 0 1"},
    {1, "zunionstore z2 1 z"},
    {2, "hset h a 1 b 2"},
    {3, "hset h a 1 b 3 c 4"},
    {1, "hdel h a x"},
    {1, "hincrby h b 1"},
    {1, "hsetnx h q 1"},
    {1, "xadd x 1-1 a b"},
    {1, "xadd x 2-1 a b"},
    {1, "xadd x 3-1 a b"},
    {1, "xgroup create x g 0"},
    {2, "xreadgroup group g c streams x >"},
    {2, "xack x g 1-1 2-1"},
    {1, "xdel x 1-1"},
    {2, "xtrim x maxlen 0"},
    {1, "setbit bits 7 1"},
    {2, "bitfield bits set u8 0 1 set u8 8 2"},
    {4, "pfadd hll a b c"},
    {0, "pfadd hll a"},
    {1, "rename h h9"},
    {1, "copy h9 h8"},
    {3, "rpush sl 3 1 2"},
    {3, "sort sl store sl2"},
    {2, "geoadd geo 13 38 p 15 37 q"},
    {1, "geosearchstore geo2 geo fromlonlat 15 37 byradius 200 km"},
    {1, "move h8 1"},
    {1, "swapdb 0 1"},
    {1, "swapdb 0 1"},
    {1, "setrange r 3 ab"},
    {1, "getset r 1"},
    {1, "getdel r"},
    {1, "setnx r 1"},
    {1, "bitop and bb bits bits"},
    {3, "zadd z9 1 a 2 b 3 c"},
    {1, "zrangestore z10 z9 0 -1"},
    {1, "blpop sl 1"},
    {1, "brpoplpush sl sl9 1"},
    {0, "lpushx nokey 1"},
    {2, "zmpop 1 z9 min count 2"},
    {2, "lmpop 1 sl2 left count 2"},
    {0, "dbsize"},
    {20, "flushdb"},
    {0, "flushdb"},
    {1, "set a 1"},
    {1, "set b 1"},
    {3, "flushall"},
};

std::string PersistenceField(Client& client, const std::string& name) {
  const std::string info = client.Call({"INFO", "persistence"});
  const size_t at = info.find(name + ":");
  REQUIRE(at != std::string::npos);
  const size_t begin = at + name.size() + 1;
  return info.substr(begin, info.find('\r', begin) - begin);
}

std::vector<std::string> Split(const std::string& line) {
  std::istringstream words(line);
  std::vector<std::string> out;
  for (std::string word; words >> word;) out.push_back(word);
  return out;
}

}  // namespace

TEST_CASE("saving: changes count as in Redis") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0, .directory = folder.path(), .arguments = {"--appendonly", "no", "--save", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  int before = 0;
  for (const Counted& counted : kCounted) {
    CAPTURE(std::string(counted.command));
    client.Call(Split(counted.command));
    const int now = std::stoi(PersistenceField(client, "rdb_changes_since_last_save"));
    CHECK(now - before == counted.changes);
    before = now;
  }
  CHECK(client.Call({"SAVE"}) == "OK");
  CHECK(PersistenceField(client, "rdb_changes_since_last_save") == "0");
}

TEST_CASE("saving: changes of one key bring about a save point") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--appendonly", "no", "--save", "1 100"}});
  REQUIRE(server.WaitReady());
  {
    Client client(server.port());
    // Any further change could come after the checkpoint, and would not cause another.
    for (int i = 1; i <= 100; ++i) REQUIRE(client.Call({"INCR", "counter"}) == std::to_string(i));
    REQUIRE(
        WaitFor([&] { return PersistenceField(client, "rdb_changes_since_last_save") == "0"; }));
    REQUIRE(WaitFor([&] { return PersistenceField(client, "rdb_bgsave_in_progress") == "0"; }));
  }
  server.Kill();
  server.Start();
  REQUIRE(server.WaitReady());
  CHECK(Client(server.port()).Call({"GET", "counter"}) == "100");
}
