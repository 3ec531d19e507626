// SCAN, KEYS and DBSIZE in scripts that span partitions: its results, and its cost.
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "server/transaction/coordinator/rewrites.h"
#include "tests/simulation/random.h"
#include "tests/unit/transaction/two_partitions.h"

namespace server {
namespace {

// The script calls redis.call as r, and declares the key a.
PartitionCall ScanningScript(const std::string& code, std::string_view command = "eval") {
  const std::string source = "local r = redis.call " + code;
  const std::string_view args[] = {command, source, "1", "a"};
  return CallOf(*FindCommand(command), args, 0, 2);
}

struct ScanLoop {
  std::string options = "'count', 50";
  std::string each = {};  // It runs for each `key`.
  std::string cursor = "0";
  uint64_t pages = 1'000'000;

  // Returns the next cursor and the keys, separated by spaces.
  std::string Code() const {
    return " local cursor, keys = '" + cursor + "', {} for i = 1, " + std::to_string(pages) +
           " do local page = r('scan', cursor, " + options + ") " +
           "for _, key in ipairs(page[2]) do keys[#keys + 1] = key " + each + " end " +
           "cursor = page[1] if cursor == '0' then break end end " +
           "return cursor .. ' ' .. table.concat(keys, ' ')";
  }
  // Takes the cursor from the script's reply, and adds its keys to `keys`.
  void Accept(const std::string& reply, std::multiset<std::string>& keys) {
    CAPTURE(reply);
    REQUIRE(reply.starts_with('$'));
    const std::vector<std::string> words = Stored(std::string(FirstBulkOf(reply))).args;
    cursor = words.front();
    keys.insert(words.begin() + 1, words.end());
  }
};

void AddScannedKeys(TwoPartitions& cluster, size_t count) {
  for (size_t i = 0; i < count; ++i)
    cluster.Prepare({i % 3 == 0 ? "rpush" : "set", "key" + std::to_string(i), "1"});
}

std::string RandomWrites(sim::Random& random, uint64_t keys) {
  const std::vector<std::string> writes = {
      "'set', a, 1",        "'del', a",     "'rpush', a, 1",         "'rename', a, b",
      "'pexpire', a, 9000", "'move', a, 1", "'pexpireat', a, 1",     "'copy', a, b, 'replace'",
      "'bf.add', a, 1",     "'persist', a", "'cache.tag', a, 'tag'", "'json.set', a, '$', 1"};
  const auto any_key = [&] { return "'key" + std::to_string(random.Below(keys + 50)) + "'"; };
  std::string code = "local a, b ";
  for (uint64_t left = random.Below(60); left > 0; --left) {
    code += "a, b = " + any_key() + ", ";
    code += any_key() + " ";
    code += "redis.pcall(" + writes[random.Below(writes.size())] + ") ";
    if (random.Below(150) == 0) code += "r('swapdb', 0, 1) ";
    if (random.Below(400) == 0) code += random.Percent(50) ? "r('flushdb') " : "r('randomkey') ";
  }
  return code;
}

ScanLoop RandomLoop(sim::Random& random) {
  const std::vector<std::string> filters = {"", "", ", 'match', '*1*'", ", 'type', 'string'",
                                            ", 'type', 'MBbloom--'"};
  const std::vector<std::string> uses = {"", "assert(r('exists', key) == 1)",
                                         "assert(r('del', key) == 1)"};
  ScanLoop loop{"'count', " + std::to_string(random.Between(5, 300))};
  loop.options += filters[random.Below(filters.size())];
  loop.each = uses[random.Below(uses.size())];
  return loop;
}

}  // namespace

TEST_CASE("scan: after any writes, the pages of scripts have the keys of a single server") {
  for (const uint64_t seed : sim::Seeds(100)) {
    CAPTURE(seed);
    sim::Random random(seed);
    TwoPartitions cluster;
    if (random.Percent(30)) cluster.coordinator.workspace_options().small_bytes_max = 0;
    const uint64_t count = random.Between(0, 600);
    AddScannedKeys(cluster, count);
    for (uint64_t i = 0; i < count; i += 7)
      cluster.Prepare({"bf.add", "f" + std::to_string(i), "1"});
    for (uint64_t i = 0; i < count; i += 11)
      cluster.Prepare({"pexpire", "key" + std::to_string(i), "10"});
    cluster.Pass(50);
    std::string writes = RandomWrites(random, count);
    ScanLoop loop = RandomLoop(random);
    CAPTURE(loop.Code());

    std::multiset<std::string> expected;
    std::string reply;
    RunPlainly(ScanningScript(writes + loop.Code()), cluster.hosts[2].host->partition(), reply);
    loop.Accept(reply, expected);
    std::multiset<std::string> found;
    do {
      loop.pages = random.Percent(70) ? random.Between(1, 3) : 1000;
      loop.Accept(cluster.Run(ScanningScript(std::exchange(writes, "") + loop.Code())), found);
    } while (loop.cursor != "0");
    CHECK(std::set(found.begin(), found.end()) == std::set(expected.begin(), expected.end()));
  }
}

TEST_CASE("scan: after any writes, KEYS and DBSIZE reply as on a single server") {
  for (const uint64_t seed : sim::Seeds(100)) {
    CAPTURE(seed);
    sim::Random random(seed);
    TwoPartitions cluster;
    if (random.Percent(30)) cluster.coordinator.workspace_options().small_bytes_max = 0;
    const uint64_t count = random.Between(0, 200);
    AddScannedKeys(cluster, count);
    std::string code = "local found = {} ";
    for (int step = 0; step < 2; ++step) {
      code += RandomWrites(random, count) + "local keys = r('keys', '*1*') table.sort(keys) " +
              "found[#found + 1] = {keys, r('dbsize')} ";
    }
    CAPTURE(code);
    const PartitionCall script = ScanningScript(code + "return found");
    std::string expected;
    RunPlainly(script, cluster.hosts[2].host->partition(), expected);
    CHECK(cluster.Run(script) == expected);
  }
}

TEST_CASE("scan: KEYS and DBSIZE fetch no names that they do not return") {
  TwoPartitions cluster;
  AddScannedKeys(cluster, 8000);
  CHECK(cluster.Compare(
            ScanningScript("return {r('del', unpack(r('keys', 'key123*'))), r('dbsize')}")) ==
        "*2\r\n:11\r\n:7989\r\n");
  CHECK(cluster.cost.bytes < 20'000);
}

TEST_CASE("scan: DBSIZE does not count an expired key that the script has met") {
  for (const std::string command : {"'set', key, 1", "'exists', key"}) {
    TwoPartitions cluster;
    for (int i = 0; i < 10; ++i)
      cluster.Prepare({"set", "key" + std::to_string(i), "1", "px", "10"});
    cluster.Pass(50);
    CHECK(cluster.Run(ScanningScript("for i = 0, 9 do local key = 'key' .. i r(" + command +
                                     ") end return r('dbsize')")) ==
          (command.starts_with("'set'") ? ":10\r\n" : ":0\r\n"));
  }
}

TEST_CASE("scan: KEYS gives a script no key that expires before it is fetched") {
  TwoPartitions cluster;
  for (int i = 0; i < 400; ++i)
    cluster.Prepare({"set", "key" + std::to_string(i), "1", "px", "100"});
  bool has_expired = false;
  cluster.before_round = [&] {
    if (cluster.cost.reply_bytes_max >= 500 && !std::exchange(has_expired, true)) cluster.Pass(200);
  };
  CHECK(
      cluster.Run(ScanningScript("local keys = r('keys', 'key*') "
                                 "for _, key in ipairs(keys) do assert(r('get', key)) end return 1",
                                 "eval_ro")) == ":1\r\n");
  CHECK(has_expired);
}

TEST_CASE("scan: a page costs the same among any number of keys, and locks one partition") {
  for (const size_t count : {400u, 8000u}) {
    TwoPartitions cluster;
    AddScannedKeys(cluster, count);
    cluster.before_round = [&cluster] {
      CHECK_FALSE(cluster.hosts[1].host->partition().locked().CoversAll());
    };
    // A key that the script has not fetched yet makes it fail.
    ScanLoop loop{.each = "local _ = 1 + r('memory', 'usage', key)", .pages = 1};
    std::multiset<std::string> keys;
    for (int i = 0; i < 2; ++i) {
      loop.Accept(cluster.Run(ScanningScript(loop.Code())), keys);
      CHECK(cluster.cost.rounds == 3);
      CHECK(cluster.cost.bytes < 20'000);
    }
    CHECK(keys.size() >= 100);
  }
}

TEST_CASE("scan: the cost of a loop over all pages grows no faster than the keys") {
  constexpr size_t kCount = 4000;
  for (const bool resumes : {false, true}) {
    CAPTURE(resumes);
    TwoPartitions cluster;
    AddScannedKeys(cluster, kCount);
    ScanLoop loop{.options = "'count', 20", .each = "r('del', key)", .pages = 1};
    std::multiset<std::string> keys;
    if (resumes) loop.Accept(cluster.Run(ScanningScript(loop.Code())), keys);
    loop.pages = kCount;
    loop.Accept(cluster.Run(ScanningScript(loop.Code())), keys);
    CHECK(keys.size() == kCount);
    CHECK(cluster.cost.rounds < (resumes ? kCount / 8 : kCount / 50));
    CHECK(cluster.cost.runs < 50);
    CHECK(cluster.cost.bytes < 400 * kCount);
  }
}

TEST_CASE("scan: one call returns a database that is no larger than COUNT") {
  TwoPartitions cluster;
  AddScannedKeys(cluster, 500);
  CHECK(cluster.Compare(ScanningScript("local page = r('scan', 0, 'count', 1000) "
                                       "return {page[1], #page[2]}")) ==
        "*2\r\n$1\r\n0\r\n:500\r\n");
}

TEST_CASE("scan: a script that deletes the first page again and again reaches the end") {
  TwoPartitions cluster;
  AddScannedKeys(cluster, 500);
  cluster.Compare(
      ScanningScript("for i = 1, 500 do local page = r('scan', 0, 'count', 100) "
                     "for _, key in ipairs(page[2]) do r('del', key) end if page[1] == '0' then "
                     "return 1 end end"));
}

TEST_CASE("scan: a client that deletes the first page until it is empty deletes all keys") {
  TwoPartitions cluster;
  AddScannedKeys(cluster, 1000);
  const PartitionCall delete_page = ScanningScript(
      "local keys = r('scan', 0, 'count', 200)[2] "
      "for _, key in ipairs(keys) do r('del', key) end return #keys");
  for (int calls = 0; cluster.Run(delete_page) != ":0\r\n"; ++calls) REQUIRE(calls < 20);
  CHECK(cluster.Run(ScanningScript("return r('dbsize')")) == ":0\r\n");
}

TEST_CASE("scan: wrong arguments are refused without a page") {
  TwoPartitions cluster;
  AddScannedKeys(cluster, 500);
  for (const char* command : {"scan x", "scan 0 count 0", "scan 0 match", "scan 0 novalues"}) {
    cluster.Compare(CallWith({"get a", command}));
    CHECK(cluster.cost.bytes < 2000);  // The names of one partition are more.
  }
}

TEST_CASE("scan: a waiting script gets no key that expires before it is fetched") {
  TwoPartitions cluster;
  for (int i = 0; i < 400; ++i)
    cluster.Prepare({"set", "key" + std::to_string(i), "1", "px", "100"});
  for (int i = 0; i < 50; ++i)
    cluster.Prepare({"set", "link" + std::to_string(i), "link" + std::to_string(i + 1)});
  bool has_expired = false;
  cluster.before_round = [&] {
    if (cluster.cost.reply_bytes_max < 500 || std::exchange(has_expired, true)) return;
    cluster.Pass(200);
    for (int i = 0; i < 400; ++i) cluster.Prepare({"get", "key" + std::to_string(i)});
  };
  const ScanLoop loop{"'count', 100, 'match', 'key*'", "assert(r('get', key))"};
  const std::string chain = "local key = 'link0' while key do key = r('get', key) end";
  CHECK(cluster.Run(ScanningScript(chain + loop.Code(), "eval_ro")) == "$2\r\n0 \r\n");
  CHECK(has_expired);
}

TEST_CASE("scan: the scripts of a group each get their page") {
  TwoPartitions cluster;
  AddScannedKeys(cluster, 2000);
  std::vector<std::string> answers(4);
  // The first script starts alone. The next round has both a page and a key of partition 0.
  const ScanLoop loop{.pages = 1};
  for (std::string& answer : answers)
    cluster.Send(ScanningScript("r('exists', 'b')" + loop.Code()), answer);
  cluster.Settle();
  CHECK(cluster.coordinator.counts().grouped_calls >= 2);
  CHECK(answers[0].size() > 300);
  for (const std::string& answer : answers) CHECK(answer == answers[0]);
}

}  // namespace server
