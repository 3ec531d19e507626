// Scripts and commands that need values of several partitions: their results, and their cost.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "resp/memory_errors.h"
#include "server/partition/notification/tracked_keys.h"
#include "storage/keyspace/staged_value.h"
#include "tests/unit/fixed_budget.h"
#include "tests/unit/transaction/two_partitions.h"

namespace server {
namespace {

using Words = std::vector<std::string>;

// The script calls redis.call as r, and declares the keys a and b.
PartitionCall Script(const std::string& code) {
  const std::string source = "local r = redis.call " + code;
  const std::string_view args[] = {"eval", source, "2", "a", "b"};
  return CallOf(*FindCommand("eval"), args, 0, 2);
}

// Appends the numbers below `count`, each `times` times, to the command.
Words WithNumbers(Words command, size_t count, size_t times = 1, const std::string& prefix = "") {
  for (size_t i = 0; i < count * times; ++i) command.push_back(prefix + std::to_string(i / times));
  return command;
}

// Both partitions get a large value of each type.
void AddLargeValues(TwoPartitions& cluster) {
  constexpr size_t kCount = 6;
  cluster.coordinator.workspace_options().small_bytes_max = 0;
  for (const std::string tag : {"{a}", "{b}"}) {
    cluster.Prepare({"set", tag + "string", "12"});
    cluster.Prepare(WithNumbers({"rpush", tag + "list"}, kCount));
    cluster.Prepare(WithNumbers({"sadd", tag + "set"}, kCount));
    cluster.Prepare(WithNumbers({"zadd", tag + "zset"}, kCount, 2));
    cluster.Prepare(WithNumbers({"hset", tag + "hash"}, kCount, 2));
    cluster.Prepare({"xadd", tag + "stream", "1-1", "f", "v"});
    cluster.Prepare({"xgroup", "create", tag + "stream", "g", "0"});
  }
}

void AddChain(TwoPartitions& cluster, size_t length) {
  for (size_t i = 0; i < length; ++i)
    cluster.Prepare({"set", "link" + std::to_string(i), "link" + std::to_string(i + 1)});
}

const std::string kFollowChain =
    "local key = 'link0' while true do local ok, to = pcall(r, 'getdel', key) "
    "if not to then return key end key = to end";

}  // namespace

TEST_CASE("workspace: commands on large values act as on a single server") {
  const std::vector<Words> transactions = {
      {"lpop {a}list 2", "rpush {a}list x", "lrange {a}list 0 -1", "incr {b}string", "llen {a}set"},
      {"ltrim {a}list 1 0", "exists {a}list", "sadd {a}list x", "smembers {a}list"},
      {"pexpireat {a}hash 99999", "hset {a}hash f v", "pexpiretime {a}hash",
       "getex {b}string persist"},
      {"getex {a}string pxat 99999", "append {a}string x", "persist {a}string", "get {a}string",
       "pttl {a}string"},
      {"set {a}list x", "type {a}list", "append {a}list y", "del {a}list", "rpush {a}list z"},
      {"rpoplpush {a}list {b}list", "lmove {b}list {b}list left right", "rpoplpush {a}list {a}set",
       "blmove none {a}list left left 0", "blpop none {b}list {a}list 0", "lmpop 2 a b left"},
      {"smove {a}set {b}new 1", "smove {a}set {b}set 1", "zmpop 2 {a}zset {b}zset max count 9"},
      {"xadd {a}stream 2-1 f w", "xreadgroup group g c streams {a}stream {b}stream > >",
       "xread streams {a}stream {b}stream 1-1 1-1", "xack {b}stream g 1-1"},
      {"lpop {a}list", "rename {a}list {b}set", "lpop {b}set", "renamenx {a}set {b}zset"},
      {"srem {a}set 1", "sunionstore {b}hash {a}set none", "sinterstore {a}set {a}set {b}set"},
      {"zunionstore {a}list 2 {a}zset {b}zset", "sort {b}list desc store {a}set", "llen {a}set"},
      {"copy {a}hash {b}list", "copy {a}hash {b}list replace", "mset {a}set 1 {b}set 2",
       "mget {a}set {b}string {a}list", "msetnx {a}zset 1 {b}new 2"},
      {"lpop {a}list", "move {a}list 1", "copy {b}set {b}set db 1", "spop {b}set 6"},
      {"lpop {a}list", "swapdb 0 1", "rpush {a}list x", "swapdb 0 1", "lpop {a}list", "dbsize"},
      {"lpop {a}list", "flushall", "rpush {a}list x", "dbsize"},
  };
  for (Words commands : transactions) {
    CAPTURE(commands[0]);
    CAPTURE(commands[1]);
    TwoPartitions cluster;
    AddLargeValues(cluster);
    commands.emplace_back("renamenx a b");  // It rules out the other plans.
    cluster.Compare(CallWith(commands));
  }
}

TEST_CASE("workspace: a script's cost does not depend on the size of its values") {
  const PartitionCall take = Script(
      "local id = r('rpoplpush', 'a', 'b') r('zadd', '{a}done', 1, id) "
      "r('hset', 'job:' .. id, 'state', 'active') return id");
  std::vector<TwoPartitions::Cost> costs;
  for (const size_t length : {1000u, 10'000u}) {
    TwoPartitions cluster;
    cluster.Prepare(WithNumbers({"lpush", "a"}, length));
    cluster.Prepare(WithNumbers({"lpush", "b"}, length));
    cluster.Prepare(WithNumbers({"zadd", "{a}done"}, length, 2));
    CHECK(cluster.Compare(take) == "$1\r\n0\r\n");
    costs.push_back(cluster.cost);
  }
  CHECK(costs[0].rounds <= 4);
  CHECK(costs[1].rounds == costs[0].rounds);
  CHECK(costs[1].bytes < costs[0].bytes + 100);
}

TEST_CASE("workspace: a loop over a large value takes few rounds") {
  TwoPartitions cluster;
  cluster.Prepare(WithNumbers({"rpush", "a"}, 20'000, 1, std::string(50, 'x')));
  cluster.Compare(
      Script("for i = 1, 300 do local job = r('lpop', 'a') "
             "if not job then break end r('sadd', 'b', job) end"));
  CHECK(cluster.cost.rounds <= 6);
  CHECK(cluster.cost.bytes < 500'000);
}

TEST_CASE("workspace: a value is copied once its operations have cost more than that") {
  TwoPartitions cluster;
  cluster.Prepare(WithNumbers({"rpush", "a"}, 2000));
  cluster.Compare(Script("for i = 1, 1000 do r('lpush', 'a', r('lpop', 'a') + 1) end"));
  CHECK(cluster.cost.rounds < 20);
}

TEST_CASE("workspace: many undeclared keys take few rounds") {
  TwoPartitions cluster;
  cluster.Prepare({"set", "key7", "x"});
  CHECK(cluster.Compare(Script("local n = 0 for i = 1, 20000 do n = n + r('del', 'key' .. i) end "
                               "return n")) == ":1\r\n");
  CHECK(cluster.cost.rounds <= 4);
}

TEST_CASE("workspace: a chain of keys does not repeat the script for each") {
  TwoPartitions cluster;
  AddChain(cluster, 1000);
  CHECK(cluster.Compare(Script(kFollowChain)) == "$8\r\nlink1000\r\n");
  CHECK(cluster.cost.runs < 50);
  CHECK(cluster.commands["getdel"] == 1001);
}

TEST_CASE("workspace: many values that each end up copied do not repeat the script for each") {
  TwoPartitions cluster;
  for (int i = 1; i <= 60; ++i)
    cluster.Prepare(WithNumbers({"rpush", "q" + std::to_string(i)}, 30, 1, std::string(100, 'x')));
  cluster.Compare(Script("for i = 1, 60 do while r('lpop', 'q' .. i) do end end"));
  CHECK(cluster.cost.runs < 60);
}

TEST_CASE("workspace: a waiting script that loses its locks starts again") {
  TwoPartitions cluster;
  AddChain(cluster, 100);
  cluster.before_round = [&cluster] {
    if (cluster.cost.rounds == 50) cluster.Pass(10'000);
  };
  CHECK(cluster.Compare(Script(kFollowChain)) == "$7\r\nlink100\r\n");
  CHECK(cluster.cost.retries == 1);
}

// Calls the function `next` on the single server, which shares the coordinator's engine.
std::string RunCounter(TwoPartitions& cluster) {
  std::string reply;
  const std::string_view args[] = {"fcall", "next", "0"};
  RunPlainly(CallOf(*FindCommand("fcall"), args, 0, 2), cluster.hosts[2].host->partition(), reply);
  return reply;
}

TEST_CASE("workspace: only the run that commits changes the variables of a library") {
  TwoPartitions cluster;
  cluster.LoadLibrary(R"(
    local n = 0
    redis.register_function('count', function(keys, args)
      n = n + 1
      local key = 'link0'
      for i = 1, args[1] do key = redis.call('get', key) end
      redis.call('set', 'a', key)
      redis.call('set', 'b' .. n, n)
      return n
    end)
    redis.register_function('next', function() n = n + 1 return n end))");
  AddChain(cluster, 200);
  const auto count = [](size_t links) {
    const std::string number = std::to_string(links);
    const std::string_view args[] = {"fcall", "count", "2", "a", "b", number};
    return CallOf(*FindCommand("fcall"), args, 0, 2);
  };
  SUBCASE("after guesses") {
    for (const char* reply : {":1\r\n", ":2\r\n", ":3\r\n"}) {
      CHECK(cluster.Run(count(3)) == reply);
      CHECK(cluster.cost.runs > 3);
    }
  }
  SUBCASE("after waits") {
    for (const char* reply : {":1\r\n", ":2\r\n", ":3\r\n"}) {
      CHECK(cluster.Run(count(200)) == reply);
      CHECK(cluster.cost.runs < 50);
    }
  }
  SUBCASE("in a transaction") {
    PartitionCall both = count(1);
    both.transaction = true;
    both.steps.push_back(count(3).steps.front());
    CHECK(cluster.Run(both) == "*2\r\n:1\r\n:2\r\n");
  }
  SUBCASE("after it has lost its locks") {
    cluster.before_round = [&cluster] {
      if (cluster.cost.rounds == 2) cluster.Pass(10'000);
    };
    CHECK(cluster.Run(count(0)) == ":1\r\n");
    CHECK(cluster.cost.retries == 1);
  }
  SUBCASE("or that may have committed") {
    cluster.on_outcome = [](const StepRequest& step, Outcome& outcome) {
      if (step.kind != StepRequest::Kind::kLock) outcome = Outcome::Of(Outcome::Status::kUnknown);
    };
    const PartitionCall call = count(0);
    std::string answer;
    cluster.Send(call, answer);
    cluster.Settle();
    cluster.Pass(10'000);
    cluster.coordinator.Tick();
    cluster.Settle();
    REQUIRE(cluster.coordinator.counts().uncertain == 1);
    CHECK(RunCounter(cluster) == ":2\r\n");
  }
  SUBCASE("also while it waits for room") {
    bool has_refused = false;
    cluster.on_outcome = [&has_refused](const StepRequest& step, Outcome& outcome) {
      if (step.kind != StepRequest::Kind::kRead) return;
      outcome = Outcome::Refused(resp::LackError(1 << 20));
      has_refused = true;
    };
    const std::string_view args[] = {"fcall", "next", "2", "a", "b"};
    std::string answer;
    cluster.Send(CallOf(*FindCommand("fcall"), args, 0, 2), answer);
    cluster.Settle();
    REQUIRE(has_refused);
    REQUIRE(answer == "");
    CHECK(RunCounter(cluster) == ":1\r\n");
  }
  SUBCASE("beside other calls") {
    std::vector<std::string> counts(4);
    for (size_t i = 0; i < counts.size(); ++i) cluster.Send(count(i), counts[i]);
    cluster.Settle();
    CHECK(counts == Words{":1\r\n", ":2\r\n", ":3\r\n", ":4\r\n"});
  }
}

TEST_CASE("workspace: a function that does more with fresh variables still makes progress") {
  TwoPartitions cluster;
  cluster.LoadLibrary(R"(
    local is_warm = false
    redis.register_function('next', function() is_warm = true end)
    redis.register_function('follow', function()
      for i = 1, is_warm and 0 or 1000 do redis.call('get', 'a') end
      local key = 'link0'
      for i = 1, 700 do key = redis.call('get', key) end
      return key
    end))");
  AddChain(cluster, 700);
  RunCounter(cluster);
  const std::string_view args[] = {"fcall", "follow", "2", "a", "b"};
  CHECK(cluster.Run(CallOf(*FindCommand("fcall"), args, 0, 2)) == "$7\r\nlink700\r\n");
  CHECK(cluster.cost.runs < 50);
}

TEST_CASE("workspace: locks last while the coordinator makes progress elsewhere") {
  TwoPartitions cluster;
  for (int i = 0; i < 30; ++i)
    cluster.Prepare({"set", "{a}" + std::to_string(i), std::to_string(i + 1)});
  cluster.before_round = [&cluster] { cluster.Pass(50); };
  cluster.Compare(
      Script("local at = 0 for i = 1, 30 do at = r('get', '{a}' .. at) end "
             "return r('set', 'b', at)"));
  CHECK(cluster.cost.retries == 0);
}

TEST_CASE("workspace: a value moves in pieces, and the one that it replaces stays where it is") {
  constexpr size_t kBytes = 1 << 20;
  for (const char* command : {"rename a b", "copy a b replace", "bitop not b a"}) {
    CAPTURE(command);
    TwoPartitions cluster;
    cluster.coordinator.workspace_options().piece_bytes = 64 << 10;
    cluster.Prepare({"set", "a", std::string(kBytes, 'a')});
    cluster.Prepare({"set", "b", std::string(4 * kBytes, 'b')});
    cluster.Compare(CallWith({command}));
    CHECK(cluster.cost.reply_bytes_max < kBytes / 8);
    CHECK(cluster.cost.bytes < 3 * kBytes);
  }
}

TEST_CASE("workspace: staged values act as on a single server") {
  const std::vector<Words> transactions = {
      {"rename {a}list {b}set", "pexpireat {b}set 99999", "renamenx {a}set {b}zset"},
      {"pexpireat {a}string 99999", "cache.tag {a}hash t", "copy {a}string {b}new",
       "rename {a}hash {b}hash"},
      {"rename {a}zset {b}spare", "rename {b}stream {a}zset", "rename {b}spare {b}stream"},
      {"copy {a}hash {b}hash db 1", "hset {a}hash f v", "copy {a}set {a}list replace"},
      {"rename {a}list {b}set", "lpop {b}set", "type {b}set"},
      {"lpop {a}list", "rename {a}list {b}set", "rename {a}set {a}set"},
      {"rename {a}list {b}list", "flushall", "dbsize"},
  };
  for (const Words& commands : transactions) {
    CAPTURE(commands[1]);
    TwoPartitions cluster;
    AddLargeValues(cluster);
    cluster.coordinator.workspace_options().piece_bytes = 1;
    cluster.coordinator.workspace_options().staged_bytes_min = 0;
    cluster.Compare(CallWith(commands));
    for (HostFixture& each : cluster.hosts)
      CHECK(storage::StagedValue::Names(each.host->keyspace()).empty());
  }
}

TEST_CASE("workspace: a huge value needs memory only at its destination") {
  FixedBudget budget(0);
  TwoPartitions cluster;
  WorkspaceOptions& options = cluster.coordinator.workspace_options();
  options.memory = budget;
  options.piece_bytes = options.staged_bytes_min = 64 << 10;
  cluster.Prepare({"set", "a", std::string(1 << 20, 'a')});
  cluster.Prepare({"cache.tag", "a", "t"});
  CHECK(cluster.Run(CallWith({"bitop not b a"})).starts_with("-OOM"));
  for (const size_t round : {1U, 6U}) {
    cluster.before_round = [&cluster, round] {
      cluster.hosts[0].owner.room = cluster.cost.rounds < round ? UINT64_MAX : 1;
    };
    CHECK(cluster.Run(CallWith({"rename a b"})).starts_with("-OOM"));
    cluster.Pass(1000);
    CHECK(storage::StagedValue::Names(cluster.hosts[0].host->keyspace()).empty());
  }
  cluster.before_round = [] {};
  cluster.hosts[0].owner.room = UINT64_MAX;
  CHECK(cluster.Compare(CallWith({"rename a b"})) == "+OK\r\n");
}

TEST_CASE("workspace: a staged copy may exceed maxmemory once it is admitted") {
  TwoPartitions cluster;
  WorkspaceOptions& options = cluster.coordinator.workspace_options();
  options.piece_bytes = options.staged_bytes_min = 64 << 10;
  cluster.Prepare({"set", "a", std::string(1 << 20, 'a')});
  cluster.hosts[0].host->partition().eviction().SetAllowance({.bytes_max = 256 << 10});
  CHECK(cluster.Compare(CallWith({"copy a b"})) == ":1\r\n");
  CHECK(cluster.Run(CallWith({"copy a b replace"})).starts_with("-OOM"));
}

TEST_CASE("workspace: pieces stay small with many deadlines or one huge element") {
  TwoPartitions cluster;
  WorkspaceOptions& options = cluster.coordinator.workspace_options();
  options.piece_bytes = options.staged_bytes_min = 4096;
  cluster.Prepare(WithNumbers({"hset", "a", "huge", std::string(100'000, 'v')}, 2000, 2));
  cluster.Prepare(WithNumbers({"hpexpireat", "a", "99999", "fields", "2000"}, 2000));
  cluster.Compare(CallWith({"rename a b"}));
  CHECK(cluster.cost.reply_bytes_max < 5000);
}

TEST_CASE("workspace: with Redis replicas, a value is staged only for lack of memory") {
  for (const bool is_short : {false, true}) {
    FixedBudget budget(is_short ? 0 : 1 << 30);
    TwoPartitions cluster;
    cluster.has_redis_replicas = true;
    WorkspaceOptions& options = cluster.coordinator.workspace_options();
    options.memory = budget;
    options.piece_bytes = options.staged_bytes_min = 64 << 10;
    cluster.Prepare({"set", "a", std::string(1 << 20, 'a')});
    bool has_staged = false;
    cluster.before_round = [&] {
      has_staged = !storage::StagedValue::Names(cluster.hosts[0].host->keyspace()).empty();
    };
    cluster.Compare(CallWith({"rename a b"}));
    CHECK(has_staged == is_short);
  }
}

TEST_CASE("workspace: a reader starts again if a large value expires between its rounds") {
  TwoPartitions cluster;
  cluster.Prepare(WithNumbers({"rpush", "a"}, 1000));
  cluster.Prepare({"pexpire", "a", "100"});
  cluster.before_round = [&cluster] {
    if (cluster.cost.rounds != 2) return;
    cluster.Pass(200);
    cluster.Prepare({"llen", "a"});
  };
  const std::string_view args[] = {
      "eval_ro", "return {redis.call('exists', 'a'), redis.call('llen', 'a')}", "2", "a", "b"};
  CHECK(cluster.Run(CallOf(*FindCommand("eval_ro"), args, 0, 2)) == "*2\r\n:0\r\n:0\r\n");
}

TEST_CASE("workspace: a trial leaves no trace") {
  TwoPartitions cluster;
  cluster.Prepare(WithNumbers({"rpush", "a"}, 1000));
  cluster.Pass(0);
  Partition& partition = cluster.hosts[1].host->partition();
  const storage::KeyspaceDigest digest = Digest(partition.keyspace());
  const raft::Index last = partition.entry().last_write();
  const uint64_t token = partition.watches().WatchRemotely(0, "a", /*owned=*/true);
  cluster.before_round = [&] {
    CHECK(Digest(partition.keyspace()) == digest);
    CHECK(partition.entry().last_write() == last);
    CHECK(partition.watches().IsUnchanged(0, "a", token));
  };
  cluster.Compare(Script("return r('set', 'found' .. r('lpop', 'a'), 1)"));
  CHECK(cluster.cost.rounds == 3);
  CHECK_FALSE(partition.watches().IsUnchanged(0, "a", token));
}

TEST_CASE("workspace: only the coordinator counts hits and misses, and only once") {
  const PartitionCall script =
      Script("r('llen', 'a') r('get', 'b') r('get', 'none' .. r('lindex', 'a', 0))");
  for (const PartitionCall& call :
       {script, CallWith({"llen a", "get b", "lindex a 0", "get none"})}) {
    TwoPartitions cluster;
    cluster.Prepare(WithNumbers({"rpush", "a"}, 1000));
    cluster.Prepare({"set", "b", "x"});
    cluster.Compare(call);
    CHECK(cluster.lookups.hits == 3);
    CHECK(cluster.lookups.misses == 1);
    CHECK(cluster.commands["get"] == 2);
    for (const size_t partition : {0u, 1u}) {
      const KeyCounts& counts = cluster.hosts[partition].host->state().key_counts();
      CHECK(counts.hits + counts.misses == 0);
    }
  }
}

TEST_CASE("workspace: the keys that a script has read last are tracked at their partitions") {
  TrackedKeys tracked(1);
  TwoPartitions cluster;
  cluster.Prepare(WithNumbers({"rpush", "a"}, 1000));
  for (const size_t partition : {0u, 1u})
    cluster.hosts[partition].host->partition().notifier().set_tracked_keys(&tracked);
  const auto tracker = std::make_shared<Tracker>();
  tracker->state = std::make_shared<TrackingClient>();
  tracker->state->on = true;
  tracked.Add(tracker);
  PartitionCall call = Script(
      "r('get', 'read' .. r('llen', 'a')) r('set', 'b', 1) r('get', 'outdated') "
      "r('set', 'outdated', 1) r('set', 'current', 1) r('get', 'current')");
  call.caller.tracker = tracker;
  cluster.Run(call);
  CHECK(tracked.keys() == 3);
  for (const char* key : {"a", "read1000", "current"}) CHECK(tracked.Take(key, 0).size() == 1);
}

}  // namespace server
