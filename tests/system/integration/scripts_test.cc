// Scripts and functions on a real server: long scripts as other clients see them, and persistence.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::kPatientLimit;
using integration::RawClient;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

constexpr int kScriptClients = 8;  // Enough to reach both threads.

}  // namespace

TEST_CASE("scripts: while one takes long, all clients are told so until it is ended") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = {"--threads", "2", "--busy-reply-threshold", "100", "--save", ""}});
  REQUIRE(server.WaitReady());
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < kScriptClients; ++i) {
    clients.push_back(std::make_unique<Client>(server.port(), kPatientLimit));
    REQUIRE(clients.back()->Call({"SET", "key", "x"}) == "OK");
  }
  RawClient runner(server.port());
  // It catches all errors but that of SCRIPT KILL.
  REQUIRE(runner.Send("EVAL \"while true do pcall(function() while true do end end) end\" 0\r\n"));
  // A command that arrives before the busy threshold also gets BUSY once the threshold is reached.
  const std::string busy =
      "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
  CHECK(WaitFor([&] { return clients[0]->Call({"GET", "key"}) == busy; }));
  for (const auto& client : clients) {
    CHECK(client->Call({"GET", "key"}) == busy);
    CHECK(client->Call({"INFO"}) == busy);
    CHECK(client->Call({"PING"}) == busy);
    CHECK(client->Call({"SHUTDOWN"}) == busy);
    CHECK(client->Call({"FUNCTION", "KILL"}) == busy);
  }
  CHECK(clients[1]->Call({"SCRIPT", "KILL"}) == "OK");
  const std::string killed = "-ERR Error running script";
  CHECK(runner.Read(killed.size()).starts_with("-ERR "));
  for (const auto& client : clients) CHECK(client->Call({"GET", "key"}) == "x");
}

TEST_CASE("scripts: the commands behind a long one wait for it, and get no BUSY") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--threads", "2", "--busy-reply-threshold", "10"}});
  REQUIRE(server.WaitReady());
  Client other(server.port(), kPatientLimit);
  for (const std::string eval : {"EVAL", "EVAL_RO"}) {
    RawClient runner(server.port());
    REQUIRE(runner.Send(eval + " \"while true do end\" 0\r\nEXISTS b\r\nEVAL \"return 7\" 0\r\n"));
    CHECK(WaitFor([&] { return other.Call({"GET", "b"}).starts_with("-BUSY"); }));
    CHECK(other.Call({"SCRIPT", "KILL"}) == "OK");
    for (std::string killed; !killed.ends_with("\r\n");) {
      const std::string byte = runner.Read(1);
      REQUIRE(byte.size() == 1);
      killed += byte;
    }
    CHECK(runner.Read(8) == ":0\r\n:7\r\n");
  }
}

TEST_CASE("scripts: commandstats has their run time although they run on another thread") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--threads", "2"}});
  REQUIRE(server.WaitReady());
  Client client(server.port(), kPatientLimit);
  REQUIRE(client.Call({"EVAL",
                       "local function now() local t = redis.call('time') return t[1] * 1e6 + t[2] "
                       "end local ends = now() + 100000 while now() < ends do end return 'done'",
                       "0"}) == "done");
  const std::string stats = client.Call({"INFO", "commandstats"});
  const std::string field = "cmdstat_eval:calls=1,usec=";
  REQUIRE(stats.find(field) != std::string::npos);
  CHECK(std::stoll(stats.substr(stats.find(field) + field.size())) > 50'000);
}

TEST_CASE("scripts: what waited for CLIENT PAUSE is answered in order, also when it takes long") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--busy-reply-threshold", "50", "--save", ""}});
  REQUIRE(server.WaitReady());
  Client other(server.port(), kPatientLimit);
  CHECK(other.Call({"CLIENT", "PAUSE", "100", "ALL"}) == "OK");
  RawClient client(server.port());
  client.Send(
      "EVAL \"local ends = redis.call('time')[1] + 2 while redis.call('time')[1] + 0 < ends do end "
      "return 'script'\" 0\r\nECHO first\r\nGET\r\nECHO second\r\n");
  const std::string expected =
      "$6\r\nscript\r\n$5\r\nfirst\r\n-ERR wrong number of arguments for 'get' "
      "command\r\n$6\r\nsecond\r\n";
  CHECK(client.Read(expected.size()) == expected);
}

TEST_CASE("scripts: functions, and what scripts wrote, outlive kill -9") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--appendonly", "yes", "--appendfsync", "always"}});
  REQUIRE(server.WaitReady());
  {
    Client client(server.port(), kPatientLimit);
    const std::string code =
        "#!lua name=lib\nredis.register_function('add', function(keys, args) "
        "return redis.call('incrby', keys[1], args[1]) end)";
    CHECK(client.Call({"FUNCTION", "LOAD", code}) == "lib");
    CHECK(client.Call({"FCALL", "add", "1", "sum", "3"}) == "3");
    CHECK(client
              .Call({"EVAL", "redis.call('lpush', KEYS[1], 'a', 'b') return redis.call('time')[1]",
                     "1", "list"})
              .size() >= 10);
  }
  server.Kill();
  server.Start();
  REQUIRE(server.WaitReady());
  Client client(server.port(), kPatientLimit);
  CHECK(client.Call({"FCALL", "add", "1", "sum", "4"}) == "7");
  CHECK(client.Call({"LRANGE", "list", "0", "-1"}) == "[b, a]");
}

TEST_CASE("scripts: holes of the Lua libraries are closed") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--save", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port(), kPatientLimit);
  const auto eval = [&client](const std::string& code) { return client.Call({"EVAL", code, "0"}); };
  CHECK(eval("return bit.tohex(1, -2147483648)") == "00000001");
  CHECK(eval("return bit.tohex(255, 4) .. bit.tohex(255, -4) .. bit.tohex(-1)") ==
        "00ff00FFffffffff");
  CHECK(eval("return string.find(string.rep('a', 250000), string.rep('a?', 250000))")
            .find("pattern too complex") != std::string::npos);
  CHECK(eval("return string.find(string.rep('a', 20000) .. '.', string.rep('a', 20000) .. '.', 1, "
             "true)") == "1");
  CHECK(eval("local n = 0 for w in string.gmatch('a b c', '%a') do n = n + 1 end return n") == "3");
  CHECK(eval("local s = string.rep('x', 1e7) local t = {} for i = 1, 1e9 do t[i] = s .. i end")
            .find("not enough memory") != std::string::npos);
  for (const char* json : {"cjson", "cjson.new()", "cjson.new().new()"}) {
    const std::string code =
        "local t = {string.rep('x', 1e6)} for i = 1, 20 do t = {t, t} end return ";
    CHECK(eval(code + json + ".encode(t)").find("too large") != std::string::npos);
    CHECK(eval("return " + std::string(json) + ".encode({a = {1, 'b'}})") == "{\"a\":[1,\"b\"]}");
  }
  CHECK(eval("return ({string.gsub('hello', 'l', 'L')})[1]") == "heLLo");
  for (const char* range : {"-2, 2147483647", "0, 2147483647", "-2147483648, 0", "1, 9000"}) {
    CHECK(eval("return {unpack({1, 2, 3}, " + std::string(range) + ")}")
              .find("too many results to unpack") != std::string::npos);
  }
  CHECK(eval("return {unpack({1, 2, 3}, 2)}") == "[2, 3]");
  CHECK(eval("return {unpack({1, 2, 3}, 1, 2)}") == "[1, 2]");
  CHECK(eval("return {unpack({1, 2, 3}, 2147483647, -2147483648)}") == "[]");
  CHECK(eval("return {pcall(unpack)}").find("table expected") != std::string::npos);
}

TEST_CASE("scripts: strings that differ in one byte do not collide, wherever that byte is") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--save", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port(), kPatientLimit);
  // Keys with equal hashes take the same slots in the same order, so the order of `pairs` would be
  // the same for each position that is not hashed.
  const std::string count_orders = R"(
      local size, seen, count = tonumber(ARGV[1]), {}, 0
      for at = 1, size do
        local keys, order = {}, {}
        for byte = 1, 100 do
          keys[string.rep('x', at - 1) .. string.char(byte) .. string.rep('x', size - at)] = byte
        end
        for _, byte in pairs(keys) do order[#order + 1] = string.char(byte) end
        local text = table.concat(order)
        if not seen[text] then seen[text], count = true, count + 1 end
      end
      return count)";
  for (const int size : {32, 64, 128, 129, 400}) {
    CAPTURE(size);
    CHECK(client.Call({"EVAL", count_orders, "0", std::to_string(size)}) == std::to_string(size));
  }
}

TEST_CASE("scripts: a string that is made again during its collection stays valid") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--save", ""}});
  REQUIRE(server.WaitReady());
  const std::string code = R"(
      local function name(i) return string.rep('x', i % 200) .. i end
      local kept = {}
      for round = 1, 30 do
        for i = 1, 1000 do name(i) end
        for i = 1, 1000 do
          if i % 30 + 1 == round then kept[name(i)] = i collectgarbage('step') end
        end
      end
      for i = 1, 1000 do if kept[name(i)] ~= i then return i end end
      return 'valid')";
  CHECK(Client(server.port(), kPatientLimit).Call({"EVAL", code, "0"}) == "valid");
}

TEST_CASE("scripts: the globals of Valkey and Redis 8 exist, also while a library loads") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--save", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port(), kPatientLimit);
  const std::string library = R"(#!lua name=shop
      local at_load = {server.SERVER_NAME, server.VALKEY_VERSION, redis.VALKEY_VERSION_NUM}
      server.log(server.LOG_DEBUG, 'loading')
      server.register_function('versions', function() return at_load end)
      server.register_function('set', function(keys) return server.call('set', keys[1], 1) end))";
  CHECK(client.Call({"FUNCTION", "LOAD", library}) == "shop");
  CHECK(client.Call({"FCALL", "versions", "0"}) == "[loomcache, 7.4.0, 459776]");
  CHECK(client.Call({"FCALL", "set", "1", "key"}) == "OK");
  CHECK(client.Call({"FUNCTION", "LOAD", "#!lua name=early\nserver.call('ping')"})
            .find("nonexistent global variable 'call'") != std::string::npos);

  const auto eval = [&client](const std::string& code) { return client.Call({"EVAL", code, "0"}); };
  CHECK(eval("return server == redis and server.call('get', 'key')") == "1");
  CHECK(eval("local began = os.clock() while os.clock() == began do end return 1") == "1");
  CHECK(eval("local names = {} for name in pairs(os) do names[#names + 1] = name end "
             "return names") == "[clock]");
  for (const char* change : {"server.call = nil", "os.clock = nil", "server = nil"})
    CHECK(eval(change).find("readonly table") != std::string::npos);
}

TEST_CASE("scripts: cjson can keep empty arrays apart from empty objects") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--save", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port(), kPatientLimit);
  const auto eval = [&client](const std::string& code, const std::string& argument = "") {
    return client.Call({"EVAL", "local json = cjson.new() " + code, "0", argument});
  };
  const std::string again = "return json.encode(json.decode(ARGV[1]))";
  const std::string marking = "json.decode_array_with_array_mt(true) ";
  const std::string text = R"([[],{},{"a":[[],null]},"]\"[]","\\",[1]])";
  CHECK(eval(again, "[]") == "{}");
  CHECK(eval(marking + again, text) == text);
  CHECK(eval(marking + again, "[ ]") == "[]");
  CHECK(eval(marking + again, "[[],]").find("at character 5") != std::string::npos);
  CHECK(eval("return json.encode(setmetatable({1, nil, 3, a = 1}, {__is_cjson_array = true}))") ==
        "[1,null,3]");
  // The value is unchanged afterwards, also after an error.
  CHECK(eval(marking + "local t = json.decode('[[]]') t[2] = type "
                       "return tostring(pcall(json.encode, t)) .. type(t[1])") == "falsetable");
}

TEST_CASE("scripts: blocking commands answer at once, and SCRIPT SHOW returns the source") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--save", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port(), kPatientLimit);
  const std::string source = "return tostring(redis.call(unpack(ARGV)))";
  const std::string digest = client.Call({"SCRIPT", "LOAD", source});
  CHECK(client.Call({"SCRIPT", "SHOW", digest}) == source);
  CHECK(client.Call({"SCRIPT", "SHOW", "none"}).find("NOSCRIPT") != std::string::npos);
  CHECK(client.Call({"EVALSHA", digest, "0", "BZPOPMIN", "z", "0"}) == "false");
  CHECK(client.Call({"EVALSHA", digest, "0", "XREAD", "BLOCK", "0", "STREAMS", "s", "$"}) ==
        "false");
}

TEST_CASE("scripts: a TTL that is pipelined behind a slow script counts from its end") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--threads", "2"}});
  REQUIRE(server.WaitReady());
  for (int i = 0; i < 8; ++i) {  // Some of them connect to the thread without the partition.
    Client client(server.port(), kPatientLimit);
    integration::RawClient raw(server.port());
    REQUIRE(
        raw.Send("EVAL \"for i = 1, 5e6 do end local t = redis.call('time') "
                 "return redis.call('set', 'ended', t[1] * 1000 + math.floor(t[2] / 1000))\" 0\r\n"
                 "SET lock 1 PX 100000\r\n"));
    REQUIRE(raw.Read(10) == "+OK\r\n+OK\r\n");
    const int64_t set_ms = std::stoll(client.Call({"PEXPIRETIME", "lock"})) - 100000;
    CHECK(set_ms >= std::stoll(client.Call({"GET", "ended"})));
  }
}
