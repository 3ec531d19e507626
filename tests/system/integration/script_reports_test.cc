// Scripts that call INFO and the other commands that need an answer from every thread.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::kPatientLimit;
using integration::LivingCluster;
using integration::ServerProcess;
using integration::Steady;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

constexpr const char* kCallArguments = "return redis.call(unpack(ARGV))";

std::string InfoFieldScript(const std::string& field) {
  return "return redis.call('info'):match('" + field + ":([^\\r]*)')";
}

}  // namespace

TEST_CASE("scripts: INFO, SLOWLOG and MEMORY answer for all threads of a server") {
  for (const char* threads : {"1", "3"}) {
    CAPTURE(threads);
    const TemporaryFolder folder;
    ServerProcess server({.port = 0,
                          .directory = folder.path(),
                          .arguments = {"--threads", threads, "--slowlog-log-slower-than", "0"}});
    REQUIRE(server.WaitReady());
    std::vector<Client> clients;
    for (int i = 0; i < 8; ++i)
      REQUIRE(clients.emplace_back(server.port(), kPatientLimit).Call({"PING"}) == "PONG");
    Client& client = clients.front();

    CHECK(WaitFor([&] {
      return client.Call({"EVAL", InfoFieldScript("connected_clients"), "0"}) == "8";
    }));
    CHECK(client.Call({"EVAL", "redis.call('set', 'key', 1) " + InfoFieldScript("db0"), "0"}) ==
          "keys=1,expires=0,avg_ttl=0,subexpiry=0");
    CHECK(client.Call({"EVAL_RO",
                       "redis.setresp(3) return redis.call('info').verbatim_string.format", "0"}) ==
          "txt");
    CHECK(client.Call({"EVAL", kCallArguments, "0", "MEMORY", "STATS"})
              .starts_with("[peak.allocated"));
    CHECK(client.Call({"EVAL", "return redis.call('slowlog', 'len') > 8", "0"}) == "1");
    CHECK(client.Call({"EVAL", "redis.call('slowlog', 'reset') return redis.call('slowlog', 'get')",
                       "0"}) == "[]");
  }
}

TEST_CASE("scripts: a command that a script may not call has no effect") {
  const TemporaryFolder folder;
  const TemporaryFolder target_folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {}});
  ServerProcess target({.port = 0, .directory = target_folder.path(), .arguments = {}});
  REQUIRE(server.WaitReady());
  REQUIRE(target.WaitReady());
  Client client(server.port(), kPatientLimit);
  const std::string port = std::to_string(target.port());
  REQUIRE(client.Call({"MSET", "stays", "1", "moves", "1"}) == "OK");
  CHECK(
      client
          .Call({"EVAL", kCallArguments, "0", "MIGRATE", "127.0.0.1", port, "stays", "0", "60000"})
          .starts_with("-ERR This Redis command is not allowed from script"));
  REQUIRE(client.Call({"MIGRATE", "127.0.0.1", port, "moves", "0", "60000"}) == "OK");
  CHECK(Client(target.port(), kPatientLimit).Call({"KEYS", "*"}) == "[moves]");
}

TEST_CASE("scripts: INFO works through every node, while other threads run scripts too") {
  LivingCluster cluster({.arguments = Steady({"--cluster-view", "forwarding", "--threads", "2"})});
  // Each script asks the other thread many times, so they wait for each other.
  const std::string code =
      "for i = 1, 20 do redis.call('info', 'server') end " + InfoFieldScript("cluster_enabled");
  for (size_t node = 0; node < cluster.size(); ++node) {
    CAPTURE(node);
    Client client(cluster.node(node).port(), kPatientLimit);
    constexpr int kKeys = 16;
    for (int i = 0; i < kKeys; ++i) client.Append({"EVAL", code, "1", "key" + std::to_string(i)});
    for (int i = 0; i < kKeys; ++i) CHECK(client.Receive() == "1");
    CHECK(client.Call({"EVAL", code, "0"}) == "1");
    CHECK(client.Call({"EVAL", code, "4", "a", "b", "c", "d"}) == "1");
  }

  Client client(cluster.node(0).port(), kPatientLimit);
  for (const char* subcommand : {"FORGET", "DRAIN", "UNDRAIN", "COUNTKEYSINSLOT"}) {
    CHECK(client.Call({"EVAL", kCallArguments, "0", "CLUSTER", subcommand, "0"})
              .starts_with("-ERR This Redis command is not allowed from script"));
  }
}
