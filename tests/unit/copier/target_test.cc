#include "tools/copier/target.h"

#include <atomic>

#include "tests/unit/copier/scripted_server.h"

namespace copier {
namespace {

TEST_CASE(
    "copier: after a lost reply the old connection is closed, and the key's commands repeat") {
  std::string seen;
  bool has_closed = false;
  {
    const ScriptedServer server([&](const std::string& command) -> std::string {
      if (command == "CLIENT INFO") return Bulk("id=7 addr=h:1 laddr=h:2");
      if (command.starts_with("CLIENT KILL") || command.ends_with(" k")) seen += command + ";";
      return command == "tag k" && !std::exchange(has_closed, true) ? "close" : "+OK\r\n";
    });
    const std::vector<KeyCommand> commands = {{0, {"set", "k"}}, {0, {"tag", "k"}}};
    CHECK(Target::Open(server.url()).value().Run(commands).value()[1].text == "OK");
  }
  CHECK(seen == "set k;tag k;CLIENT KILL ID 7 ADDR h:1;set k;tag k;");
}

TEST_CASE("copier: a command follows its slot to another node") {
  std::atomic<uint16_t> owner = 0;
  const auto answer = [&](const std::string& command) {
    if (command != "CLUSTER SLOTS") return Bulk("cluster_enabled:1");
    return "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$0\r\n\r\n:" + std::to_string(owner) + "\r\n";
  };
  const ScriptedServer second(
      [&](const std::string& command) { return command == "get k" ? Bulk("v") : answer(command); });
  const ScriptedServer first([&](const std::string& command) -> std::string {
    if (command != "get k") return answer(command);
    owner = second.url().address.port;
    return "-MOVED 7629 elsewhere\r\n";
  });
  owner = first.url().address.port;
  const std::vector<KeyCommand> commands = {{0, {"get", "k"}}};
  CHECK(Target::Open(first.url()).value().Run(commands).value()[0].text == "v");
}

TEST_CASE(
    "copier: final errors are replies, but a missing database or a long outage ends the run") {
  const ScriptedServer server([](const std::string& command) {
    if (command == "set full") return "-OOM no\r\n";
    if (command == "set down") return "-CLUSTERDOWN no\r\n";
    return command == "SELECT 99" ? "-ERR DB index is out of range\r\n" : "+OK\r\n";
  });
  Target target = Target::Open(server.url(), {.unavailable_ms_max = 0}).value();
  const auto run = [&](const KeyCommand& command) { return target.Run({command}); };
  CHECK(run({0, {"set", "full"}}).value()[0].error_code() == "OOM");
  CHECK(run({99, {"set", "k"}}).error().what.find("database 99") != std::string::npos);
  CHECK(run({0, {"set", "down"}}).error().what.find("unavailable") != std::string::npos);
}

}  // namespace
}  // namespace copier
