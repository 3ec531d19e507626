// Transactions, and WAIT, where the session and its keys are on different threads or nodes. What a
// single server answers is compared with Redis in tests/compatibility/differential/dialogues.txt.
#include <doctest/doctest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/living_cluster.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::Cluster;
using integration::LivingCluster;
using integration::ServerProcess;
using integration::Steady;
using integration::TemporaryFolder;

namespace {

constexpr const char* kSeven = "59b6ab2fbe0ee4b25733de0f62e6cda4899ef8e9";  // SHA-1 of "return 7".

// A connection may be assigned to any thread, so use several clients.
constexpr int kClients = 8;

}  // namespace

TEST_CASE("transactions: on a server with threads a discarded one changes nothing") {
  const TemporaryFolder folder;
  ServerProcess server({.directory = folder.path(), .arguments = {"--threads", "4"}});
  REQUIRE(server.WaitReady());
  Client other(server.port());
  for (int i = 0; i < kClients; ++i) {
    CAPTURE(i);
    Client client(server.port());
    CHECK(client.Call({"WATCH", "k"}) == "OK");
    CHECK(client.Call({"MULTI"}) == "OK");
    CHECK(client.Call({"SELECT", "3"}) == "QUEUED");
    CHECK(client.Call({"CLIENT", "SETNAME", "joe"}) == "QUEUED");
    CHECK(client.Call({"SCRIPT", "LOAD", "return 7"}) == "QUEUED");
    CHECK(client.Call({"SET", "x", "1"}) == "QUEUED");
    CHECK(client.Call({"CONFIG", "SET", "hz", "17"}) == "QUEUED");
    CHECK(other.Call({"INCR", "k"}) == std::to_string(i + 1));
    CHECK(client.Call({"EXEC"}) == "(nil)");
    CHECK(client.Call({"CLIENT", "GETNAME"}) == "(nil)");
    CHECK(client.Call({"SCRIPT", "EXISTS", kSeven}) == "[0]");
    CHECK(client.Call({"CONFIG", "GET", "hz"}) == "[hz, 10]");
    CHECK(client.Call({"GET", "k"}) == std::to_string(i + 1));  // Still in database 0.

    CHECK(client.Call({"MULTI"}) == "OK");
    CHECK(client.Call({"SELECT", "3"}) == "QUEUED");
    CHECK(client.Call({"SET", "x", "1"}) == "QUEUED");
    CHECK(other.Call({"CONFIG", "SET", "maxmemory", "1"}) == "OK");
    CHECK(client.Call({"EXEC"}) ==
          "-EXECABORT Transaction discarded because of: OOM command not allowed when used memory "
          "> 'maxmemory'.");
    CHECK(other.Call({"CONFIG", "SET", "maxmemory", "0"}) == "OK");
    CHECK(client.Call({"GET", "k"}) == std::to_string(i + 1));
  }
}

TEST_CASE("transactions: on a server with threads all commands are answered in their order") {
  const TemporaryFolder folder;
  ServerProcess server({.directory = folder.path(), .arguments = {"--threads", "4"}});
  REQUIRE(server.WaitReady());
  for (int i = 0; i < kClients; ++i) {
    CAPTURE(i);
    Client client(server.port());
    CHECK(client.Call({"SCRIPT", "FLUSH"}) == "OK");
    const std::vector<std::vector<std::string>> commands = {{"CLIENT", "SETNAME", "one"},
                                                            {"SCRIPT", "LOAD", "return 7"},
                                                            {"EVALSHA", kSeven, "0"},
                                                            {"SELECT", "2"},
                                                            {"SET", "k", "v"},
                                                            {"CLIENT", "GETNAME"},
                                                            {"GET", "k"},
                                                            {"CONFIG", "GET", "hz"},
                                                            {"SELECT", "0"},
                                                            {"EXISTS", "k"},
                                                            {"CLIENT", "SETNAME", "two"},
                                                            {"CLIENT", "GETNAME"}};
    CHECK(client.Call({"MULTI"}) == "OK");
    for (const auto& command : commands) CHECK(client.Call(command) == "QUEUED");
    CHECK(client.Call({"EXEC"}) ==
          "[OK, " + std::string(kSeven) + ", 7, OK, OK, one, v, [hz, 10], OK, 0, OK, two]");
    // Commands pipelined after EXEC run in the database that the transaction has selected.
    for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
             {"MULTI"}, {"SELECT", "2"}, {"GET", "k"}, {"EXEC"}, {"GET", "k"}}) {
      client.Append(command);
    }
    CHECK(client.Receive() == "OK");
    CHECK(client.Receive() == "QUEUED");
    CHECK(client.Receive() == "QUEUED");
    CHECK(client.Receive() == "[OK, v]");
    CHECK(client.Receive() == "v");
  }
}

TEST_CASE("transactions: a refused one leaves alone what came behind it in a pipeline") {
  const TemporaryFolder folder;
  ServerProcess server({.directory = folder.path(), .arguments = {"--threads", "4"}});
  REQUIRE(server.WaitReady());
  Client other(server.port());
  CHECK(other.Call({"SET", "k", "v"}) == "OK");
  for (int i = 0; i < kClients; ++i) {
    CAPTURE(i);
    Client client(server.port());
    CHECK(client.Call({"MULTI"}) == "OK");
    CHECK(client.Call({"SET", "k", "w"}) == "QUEUED");
    CHECK(other.Call({"CONFIG", "SET", "maxmemory", "1"}) == "OK");
    // The session runs none of the queued commands, so SELECT does not wait for the answer to EXEC.
    client.Append({"EXEC"});
    client.Append({"SELECT", "5"});
    client.Append({"EXISTS", "k"});
    CHECK(client.Receive().starts_with("-EXECABORT Transaction discarded because of: OOM "));
    CHECK(client.Receive() == "OK");
    CHECK(client.Receive() == "0");
    CHECK(client.Call({"EXISTS", "k"}) == "0");  // Still in database 5.
    CHECK(other.Call({"CONFIG", "SET", "maxmemory", "0"}) == "OK");
  }
}

TEST_CASE("transactions: a cluster's client can follow what EXEC answers") {
  Cluster cluster(Steady({}));
  REQUIRE(cluster.WaitOk());
  const uint16_t leader = Cluster::LeaderOf(12182, cluster.ports()[0]);  // The slot of "foo".
  for (const uint16_t port : cluster.ports()) {
    CAPTURE(port);
    Client client(port);
    CHECK(client.Call({"MULTI"}) == "OK");
    CHECK(client.Call({"CLIENT", "SETNAME", "joe"}) == "QUEUED");
    CHECK(client.Call({"SET", "foo", "bar"}) == "QUEUED");
    const std::string moved = "-MOVED 12182 127.0.0.1:" + std::to_string(leader);
    CHECK(client.Call({"EXEC"}) == (port == leader ? "[OK, OK]" : moved));
    CHECK(client.Call({"CLIENT", "GETNAME"}) == (port == leader ? "joe" : "(nil)"));
    CHECK(client.Call({"EXEC"}) == "-ERR EXEC without MULTI");
  }
}

TEST_CASE("transactions: WAIT counts the replicas that have the client's writes") {
  LivingCluster cluster({.arguments = Steady({"--cluster-view", "forwarding", "--threads", "2"})});
  // Others write all the time, so no replica ever has everything.
  std::atomic<bool> stops = false;
  std::thread writer([&] {
    Client client(cluster.node(0).port());
    for (int i = 0; !stops; ++i) client.Call({"SET", "busy-" + std::to_string(i % 100), "v"});
  });
  for (size_t node = 0; node < 3; ++node) {
    CAPTURE(node);
    Client client(cluster.node(node).port());
    CHECK(client.Call({"WAIT", "2", "10000"}) == "2");  // It has written nothing.
    for (int i = 0; i < 20; ++i) {
      const std::string key = "key-" + std::to_string(i);
      CHECK(client.Call({"SET", key, "v"}) == "OK");
      CHECK(client.Call({"WAIT", "2", "10000"}) == "2");
      CHECK(client.Call({"MULTI"}) == "OK");
      CHECK(client.Call({"APPEND", key, "w"}) == "QUEUED");
      CHECK(client.Call({"EXEC"}) == "[2]");
      CHECK(client.Call({"WAIT", "2", "10000"}) == "2");
    }
  }
  stops = true;
  writer.join();
}

TEST_CASE("transactions: WAIT does not count an unresponsive replica") {
  LivingCluster cluster({.arguments = {"--cluster-view", "forwarding", "--threads", "2"}});
  cluster.node(2).Signal(SIGSTOP);
  Client client(cluster.node(0).port());
  CHECK(integration::WaitFor([&] { return client.Call({"SET", "k", "v"}) == "OK"; }));
  CHECK(client.Call({"WAIT", "2", "1000"}) == "1");
  CHECK(client.Call({"WAIT", "1", "0"}) == "1");
  cluster.node(2).Signal(SIGCONT);
  CHECK(client.Call({"WAIT", "2", "10000"}) == "2");
}
