// Scripts under a small memory budget, and the eviction of their sources.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/step_runner.h"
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

  void LoadLibrary(const std::string& code) {
    const auto loaded = engine.functions().Read("#!lua name=library\n" + code,
                                                scripting::kStoredLoadingMax, budget);
    REQUIRE_MESSAGE(loaded, (loaded ? "" : loaded.error()));
    scripting::FunctionSet set;
    REQUIRE(set.Add({*loaded}, /*replace=*/false) == "");
    functions.Set(std::make_shared<const scripting::FunctionSet>(set));
  }
  // The command finds no memory at first, so that it is undone and runs again.
  std::string RunTwice(const std::vector<std::string>& args) {
    budget.held_bytes = budget.bytes_max;
    const auto reply = Submit(args);
    Advance();
    REQUIRE(*reply == "");
    budget.held_bytes = 0;
    Advance();
    return *reply;
  }
  void Advance() {
    node.host->deferred().Tick(node.host->partition().monotonic_ms());
    node.host->Flush();
    node.Acknowledge();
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
  leader.Advance();
  CHECK(*script + *later == "");
  leader.budget.held_bytes = 0;
  leader.Advance();
  CHECK(*script + *later == ":500000\r\n:2\r\n");
}

TEST_CASE("script memory: a function that runs again changes its library's variables once") {
  const std::string head = R"(
    local n, t, meta = 0, {1, 2, 3, name = 'a', inner = {count = 0}}, {}
    local function add(by) n = n + by end
    local function later() return function() return function() n = n + 1 end end end
    local kept = add
    local function show(value)
      if type(value) ~= 'table' then return type(value) == 'function' and 'f' or tostring(value) end
      local parts = {}
      for key, each in pairs(value) do parts[#parts + 1] = show(key) .. '=' .. show(each) end
      table.sort(parts)
      return '{' .. table.concat(parts, ',') .. '}' .. show(getmetatable(value))
    end
    redis.register_function('f', function() )";
  const std::string tail = R"(
      redis.call('get', '{k}')
      return n .. show(t) .. show(meta)
    end))";
  for (const char* change : {
           "n = n + 1",
           "add(1) n = n * 2 add(3)",
           "later()()()",
           "pcall(add, 1) table.sort({2, 1}, function(a, b) add(1) return a < b end)",
           "coroutine.wrap(function() add(1) t[1] = t[1] + 1 coroutine.yield() end)()",
           "kept(1) local own = n kept = function() own = own + 5 n = own end",
           "t.inner.count = t.inner.count + 1",
           "t = {t}",
           "t.name = not t.name and 'b' or nil",
           "table.insert(t, 1, #t) rawset(t, 'size', #t)",
           "n = n + table.remove(t, 1)",
           "n = n + t[1] table.sort(t, function(a, b) return (a + n) % 3 < (b + n) % 3 end)",
           "for i = 1, 40 do t[i .. show(t[1])] = t.name end t[1] = t[1] + 1 t.name = t.name .. 1",
           "setmetatable(t, {getmetatable(t)})",
           "n = n + (t.none or 1) setmetatable(t, meta) meta.__index = {none = n}",
           "local old = t.inner.count t.inner = nil collectgarbage() t.inner = {count = old + 1}",
           "for i = 1, 200 do t[2] = {t[2] ~= 2 and t[2][1] + 1 or 0} collectgarbage('step') end",
       }) {
    CAPTURE(change);
    ScriptedLeader once;
    ScriptedLeader twice;
    for (ScriptedLeader* leader : {&once, &twice}) {
      leader->LoadLibrary(head + change + tail);
      leader->Run({"SET", "{k}", std::string(500'000, 'x')});
    }
    for (int call = 0; call < 3; ++call) {
      const std::string expected = once.Run({"FCALL", "f", "0"});
      REQUIRE_MESSAGE(expected.starts_with('$'), expected);
      CHECK(twice.RunTwice({"FCALL", "f", "0"}) == expected);
    }
  }
}

TEST_CASE("script memory: a function that gets OOM leaves nothing in its library's variables") {
  ScriptedLeader leader;
  leader.LoadLibrary(R"(
    local t = {0}
    redis.register_function('grow', function() for i = 1, 1e9 do t[i] = {} end end)
    redis.register_function('count', function() for i = 1, 1e6 do t[1] = t[1] + #t end return t end))");
  CHECK(leader.Run({"FCALL", "grow", "0"}).starts_with("-OOM "));
  CHECK(leader.engine.functions().memory_bytes() < 1 << 20);
  CHECK(leader.Run({"FCALL", "count", "0"}) == "*1\r\n:1000000\r\n");
}

TEST_CASE("script memory: a value that a function has replaced is freed") {
  ScriptedLeader leader;
  leader.budget.bytes_max = 64 << 20;
  leader.LoadLibrary(R"(
    local cache
    redis.register_function('build', function(_, args) cache = args[1]:rep(4e6) return 1 end))");
  for (const char* letter : {"x", "y"})
    CHECK(leader.Run({"FCALL", "build", "0", letter}) == ":1\r\n");
  CHECK(leader.engine.functions().memory_bytes() < 6'000'000);
}

TEST_CASE("command memory: a transaction that only deletes keys has no savepoint") {
  ScriptedLeader leader;
  leader.Run({"SET", "k", "v"});
  PartitionCall call;
  call.transaction = true;
  call.steps.assign(2, {FindCommand("del"), {"del", "k"}, 0, {}});
  CHECK(!NeedsSavepoint(call));
  leader.budget.held_bytes = leader.budget.bytes_max;
  std::string reply;
  RunPlainly(call, leader.node.host->partition(), reply);
  CHECK(reply == "*2\r\n:1\r\n:0\r\n");
  call.steps.push_back({FindCommand("get"), {"get", "k"}, 0, {}});
  CHECK(NeedsSavepoint(call));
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
