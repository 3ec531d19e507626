// Scripts under a small memory budget, and the eviction of their sources.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "server/partition/execution/partition_call.h"
#include "server/scripting/engine.h"
#include "tests/unit/fixed_budget.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {
namespace {

struct ScriptedLeader {
  ScriptedLeader() {
    node.Lead();
    node.owner.engine = &engine;
  }
  // As a call, which is how a client's script arrives.
  std::shared_ptr<std::string> Submit(const std::vector<std::string>& args) {
    const std::vector<std::string_view> views(args.begin(), args.end());
    auto reply = std::make_shared<std::string>();
    Deferred command = DeferredOf(CallOf(*CommandOf(views), views, 0, 2), /*slot=*/0);
    command.answer = [reply](Outcome outcome) { *reply = std::move(outcome.reply); };
    node.host->Submit(std::move(command));
    return reply;
  }
  std::string Run(const std::vector<std::string>& args) {
    const auto reply = Submit(args);
    node.host->Flush();
    node.Acknowledge();
    return *reply;
  }
  std::string Eval(const std::string& source) { return Run({"EVAL", source, "0"}); }
  std::string EvalSha(const std::string& source) {
    return Run({"EVALSHA", std::string(scripting::Digest(source).hex()), "0"});
  }

  FixedBudget budget{8 << 20};
  HostFixture node{{1, 2, 3}, false, nullptr, 0, 1, budget};
  scripting::Library library;
  scripting::FunctionStore functions;
  scripting::Engine engine{library, functions, nullptr};
};

}  // namespace

TEST_CASE("script memory: growth ends with an error, and the heap shrinks") {
  ScriptedLeader leader;
  const std::string loop = "local s, t = string.rep('x', 1e4), {} for i = 1, 5000 do ";
  CHECK(leader.Eval(loop + "redis.call('set', 'k', s) end").starts_with("-OOM "));
  for (const char* rest :
       {"t[i] = s .. i end", "t[i] = s end cmsgpack.pack(t)", "t[i] = s end cjson.encode(t)"}) {
    CAPTURE(rest);
    CHECK(leader.Eval(loop + rest).starts_with("-OOM "));
    CHECK(leader.engine.memory_bytes() < 1 << 20);
  }
  CHECK(leader.Eval(loop + "t = s .. i end return 1") == ":1\r\n");  // Garbage does not count.
  CHECK(leader.Eval("return #cjson.encode(string.rep('x', 1e5)) + #cjson.encode(1)") ==
        ":100003\r\n");
  CHECK(leader.budget.held_bytes == 0);
}

TEST_CASE("script memory: EVAL keeps the 500 scripts used last, and SCRIPT LOAD keeps all") {
  ScriptedLeader leader;
  leader.Eval("return -1");
  REQUIRE(leader.engine.Load("return -1", base::kUnlimitedMemory));
  for (int i = 0; i < 700; ++i) {
    leader.Eval("return " + std::to_string(i));
    if (i % 100 == 0) CHECK(leader.EvalSha("return 0") == ":0\r\n");
  }
  CHECK(leader.library.size() == 501);
  CHECK(leader.library.evictions() == 200);
  CHECK(leader.EvalSha("return 200").starts_with("-NOSCRIPT "));
  CHECK(leader.EvalSha("return 201") == ":201\r\n");
  for (int i = 0; i < 6; ++i) leader.Eval("--" + std::string(1 << 20, 'x') + std::to_string(i));
  CHECK(leader.library.size() == 4);
  CHECK(leader.EvalSha("return -1") == ":-1\r\n");
}

TEST_CASE("script memory: a refused command is not reported as executed") {
  ScriptedLeader leader;
  leader.Run({"SET", "k", std::string(500'000, 'x')});
  leader.budget.bytes_max = 256 << 10;
  CHECK(leader.Eval("redis.call('setbit', 'k', 0, 1) redis.call('getdel', 'k')")
            .starts_with("-OOM "));
  CHECK(leader.Run({"EXISTS", "k"}) == ":1\r\n");
}

TEST_CASE("script memory: a script that catches its lack of memory is undone all the same") {
  ScriptedLeader leader;
  leader.Run({"SET", "{k}", std::string(500'000, 'x')});
  leader.budget.bytes_max = 256 << 10;
  for (const std::string lacking : {"redis.pcall('get', '{k}')", "pcall(string.rep, 'x', 1e6)"}) {
    CHECK(leader.Eval("redis.call('incr', '{k}n') " + lacking + " return redis.pcall('del', '{k}')")
              .starts_with("-OOM "));
    CHECK(leader.Run({"EXISTS", "{k}", "{k}", "{k}n"}) == ":2\r\n");
  }
}

TEST_CASE("script memory: a script waits for room, takes effect once, and is not overtaken") {
  ScriptedLeader leader;
  leader.Run({"SET", "{k}", std::string(500'000, 'x')});
  leader.budget.held_bytes = leader.budget.bytes_max;
  const auto script =
      leader.Submit({"EVAL", "redis.call('incr', '{k}n') return #redis.call('get', '{k}')", "0"});
  const auto later = leader.Submit({"INCR", "{k}n"});
  const auto advance = [&leader] {
    leader.node.host->deferred().Tick(leader.node.host->partition().monotonic_ms());
    leader.node.host->Flush();
    leader.node.Acknowledge();
  };
  advance();
  CHECK(*script + *later == "");
  leader.budget.held_bytes = 0;
  advance();
  CHECK(*script + *later == ":500000\r\n:2\r\n");
}

TEST_CASE("command memory: an entry that exceeds the memory is not delivered") {
  ScriptedLeader leader;
  leader.Run({"XADD", "s", "1", "f", std::string(500'000, 'x')});
  leader.Run({"XGROUP", "CREATE", "s", "g", "0"});
  const std::vector<std::string> read = {"XREADGROUP", "GROUP",   "g", "c",
                                         "NOACK",      "STREAMS", "s", ">"};
  leader.budget.bytes_max = 256 << 10;
  CHECK(leader.Run(read).starts_with("-OOM "));
  leader.budget.bytes_max = 1'200'000;
  CHECK(leader.Run(read).size() > 500'000);
}

TEST_CASE("script memory: a pinned script outlasts newer ones") {
  ScriptedLeader leader;
  leader.Eval("return -1");
  const auto pin = leader.library.FindEntry(scripting::Digest("return -1").hex())->pin;
  for (int i = 0; i < 600; ++i) leader.Eval("return " + std::to_string(i));
  CHECK(leader.EvalSha("return -1") == ":-1\r\n");
}

TEST_CASE("command memory: list elements need no table") {
  ScriptedLeader leader;
  leader.budget.bytes_max = 1 << 20;
  std::vector<std::string> push(20'002, "x");
  push[0] = "RPUSH";
  CHECK(leader.Run(push) == ":20000\r\n");
}

TEST_CASE("script memory: deleting needs no memory") {
  ScriptedLeader leader;
  for (const char* key : {"{k}1", "{k}2"}) leader.Run({"SET", key, std::string(200'000, 'x')});
  leader.budget.bytes_max = 0;
  CHECK(leader.Eval("return redis.call('del', '{k}1') + redis.call('del', '{k}2')") == ":2\r\n");
}

}  // namespace server
