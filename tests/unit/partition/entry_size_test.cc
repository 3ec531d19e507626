// No command, script or transaction makes an entry that is too large to be replicated.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/partition/execution/partition_call.h"
#include "server/scripting/engine.h"
#include "server/scripting/function_set.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

using Line = std::vector<std::string>;

constexpr size_t kMax = 10'000;
constexpr std::string_view kTooMuch = "-ERR A command, script or transaction cannot write so much";

// A leader whose entries hold kMax bytes, and the member that keeps up with it.
struct SmallEntries : HostFixture {
  SmallEntries() : HostFixture({1, 2, 3}, false, nullptr, kMax) {
    Lead();
    owner.engine = &engine;
  }

  std::string Run(Line args) {
    const auto reply = Submit(std::move(args));
    host->Flush();
    Acknowledge();
    return *reply;
  }
  std::string RunTransaction(const std::vector<Line>& commands) {
    PartitionCall call;
    call.transaction = true;
    for (const Line& args : commands) {
      const std::vector<std::string_view> views(args.begin(), args.end());
      call.steps.push_back({CommandOf(views), base::PackedStrings(args), 0, {}});
    }
    Deferred deferred = DeferredOf(std::move(call), /*slot=*/0);
    std::string answer;
    deferred.answer = [&answer](Outcome outcome) { answer = std::move(outcome.reply); };
    host->Submit(std::move(deferred));
    host->Flush();
    Acknowledge();
    return answer;
  }
  size_t LargestEntry() const {
    size_t largest = 0;
    for (const raft::Append& append : transport.Of<raft::Append>()) {
      for (const raft::Entry& entry : append.entries) {
        largest = std::max(largest, entry.payload_bytes());
      }
    }
    return largest;
  }

  scripting::Library library;
  scripting::FunctionStore functions;
  scripting::Engine engine{library, functions, nullptr};
};

}  // namespace

TEST_CASE("entry size: a command that writes too much is refused, and has changed nothing") {
  SmallEntries node;
  const std::string half(kMax / 2, 'x');
  CHECK(node.Run({"MSET", "a", half}) == "+OK\r\n");
  for (const Line& args : std::vector<Line>{{"MSET", "a", "1", "b", half, "c", half},
                                            {"SET", "a", half + half},
                                            {"APPEND", "a", half + half},
                                            {"SETRANGE", "a", "5", half + half},
                                            {"RPUSH", "list", half, half},
                                            {"HSET", "hash", "f", half, "g", half},
                                            {"XADD", "stream", "*", half, half}}) {
    CAPTURE(args[0]);
    CHECK(node.Run(args).starts_with(kTooMuch));
  }
  CHECK(node.Run({"STRLEN", "a"}) == ":" + std::to_string(half.size()) + "\r\n");
  CHECK(node.Run({"EXISTS", "b", "c", "list", "hash", "stream"}) == ":0\r\n");
  CHECK(node.LargestEntry() <= kMax);
}

TEST_CASE("entry size: a script cannot write more than an entry holds, however it goes about it") {
  SmallEntries node;
  const std::string at_once =
      "local v = string.rep('x', 4000) return redis.call('mset', 'a', v, 'b', v, 'c', v)";
  CHECK(node.Run({"EVAL", at_once, "0"}).find(kTooMuch) != std::string::npos);
  CHECK(node.Run({"EXISTS", "a", "b", "c"}) == ":0\r\n");
  const std::string one_by_one =
      "local n = 0 for i = 1, 9 do "
      "local r = redis.pcall('set', '{k}' .. i, string.rep('x', 4000)) "
      "if r.err then return {n, r.err} end n = n + 1 end return n";
  const std::string reply = node.Run({"EVAL", one_by_one, "0"});
  CHECK(reply.starts_with("*2\r\n:2\r\n"));
  CHECK(reply.find("cannot write so much") != std::string::npos);
  CHECK(node.LargestEntry() <= kMax);
}

TEST_CASE("entry size: a transaction that is too large runs none of its commands") {
  SmallEntries node;
  const std::string value(kMax / 3, 'x');
  const std::vector<Line> three = {{"SET", "a", value}, {"SET", "b", value}, {"SET", "c", value}};
  CHECK(node.RunTransaction(three) == "-ERR it cannot write so much at once\r\n");
  CHECK(node.Run({"EXISTS", "a", "b", "c"}) == ":0\r\n");
  CHECK(node.RunTransaction({{"SET", "a", value}, {"GET", "a"}, {"SET", "b", value}})
            .starts_with("*3\r\n+OK\r\n"));
  CHECK(node.LargestEntry() <= kMax);
}

TEST_CASE("entry size: what says more in the log than in its arguments stays within it as well") {
  SmallEntries node;
  const std::string long_name(1000, 'x');
  for (int i = 0; i < 100; ++i) {
    const std::string number = std::to_string(i);
    CHECK(node.Run({"SADD", "set", long_name + number}) == ":1\r\n");
    CHECK(node.Run({"GEOADD", "places", "0." + number, "1", long_name + number}) == ":1\r\n");
    REQUIRE(node.Run({"XADD", "stream", std::to_string(i + 1) + "-0", "f", "v"}).starts_with("$"));
  }
  const std::string popped = node.Run({"SPOP", "set", "50"});
  const int64_t taken = std::stoll(popped.substr(1));
  CHECK(taken > 5);
  CHECK(taken < 10);
  CHECK(node.Run({"SCARD", "set"}) == ":" + std::to_string(100 - taken) + "\r\n");
  const Line search = {"GEOSEARCHSTORE", "near", "places", "FROMLONLAT", "0", "1",
                       "BYRADIUS",       "1000", "km"};
  CHECK(node.Run(search).starts_with(kTooMuch));
  CHECK(node.Run({"EXISTS", "near"}) == ":0\r\n");

  CHECK(node.Run({"XGROUP", "CREATE", "stream", "g", "0"}) == "+OK\r\n");
  for (int i = 0; i < 3; ++i) {
    node.Run({"XREADGROUP", "GROUP", "g", "consumer", "STREAMS", "stream", ">"});
  }
  CHECK(node.Run({"XPENDING", "stream", "g"}).starts_with("*4\r\n:100\r\n"));
  node.Run({"XAUTOCLAIM", "stream", "g", "other", "0", "0", "COUNT", "100"});
  CHECK(node.LargestEntry() <= kMax);
}

}  // namespace server
