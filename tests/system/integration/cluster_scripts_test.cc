// Scripts and functions in a cluster. Clients load them on one node, or on all as Redis requires.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"

using integration::Client;
using integration::kPatientLimit;
using integration::LivingCluster;
using integration::Steady;
using integration::WaitFor;

namespace {

constexpr int kScriptKeys = 30;  // Enough for each node to lead some.

std::string ScriptKey(int i) { return "key-" + std::to_string(i); }

std::string Library(const std::string& result) {
  return "#!lua name=lib\nredis.register_function('f', function(keys, args) return " + result +
         " end)";
}

}  // namespace

TEST_CASE("scripts: what was loaded through one node runs for every key, through every node") {
  LivingCluster cluster({.arguments = Steady({"--cluster-view", "forwarding", "--threads", "2"})});
  std::string sha;
  {
    Client client(cluster.node(0).port(), kPatientLimit);
    sha = client.Call({"SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])"});
    REQUIRE(sha.size() == 40);
  }
  for (size_t node = 0; node < 3; ++node) {
    CAPTURE(node);
    Client client(cluster.node(node).port(), kPatientLimit);
    CHECK(client.Call({"SCRIPT", "EXISTS", sha}) == "[1]");
    const std::string count = std::to_string(2 * node + 1);
    const std::string next = std::to_string(2 * node + 2);
    for (int i = 0; i < kScriptKeys; ++i) {
      CHECK(client.Call({"EVALSHA", sha, "1", ScriptKey(i)}) == count);
      CHECK(client.Call({"MULTI"}) == "OK");
      CHECK(client.Call({"EVALSHA", sha, "1", ScriptKey(i)}) == "QUEUED");
      CHECK(client.Call({"EXEC"}) == "[" + next + "]");
    }
  }
  // A restarted node has no scripts. Its peers send them as needed.
  cluster.node(2).Terminate();
  cluster.node(2).Start();
  Client client(cluster.node(0).port(), kPatientLimit);
  REQUIRE(WaitFor([&] { return cluster.Info(2, "cluster_slots_ok") == 16384; }, kPatientLimit));
  for (int i = 0; i < kScriptKeys; ++i) {
    CHECK(client.Call({"EVALSHA", sha, "1", ScriptKey(i)}) == "7");
  }

  Client other(cluster.node(1).port(), kPatientLimit);
  CHECK(other.Call({"SCRIPT", "FLUSH"}) == "OK");
  for (size_t node = 0; node < 3; ++node) {
    CAPTURE(node);
    Client each(cluster.node(node).port(), kPatientLimit);
    CHECK(each.Call({"SCRIPT", "EXISTS", sha}) == "[0]");
    CHECK(each.Call({"EVALSHA", sha, "1", ScriptKey(0)}).starts_with("-NOSCRIPT"));
  }
  // A script sent with EVAL for one key also runs with EVALSHA for other keys.
  const std::string ours = "return 'ours'";
  const std::string digest = client.Call({"EVAL", "return redis.sha1hex(ARGV[1])", "0", ours});
  for (int i = 0; i < kScriptKeys; ++i) {
    CHECK(client.Call({"EVAL", ours, "1", ScriptKey(i)}) == "ours");
    CHECK(client.Call({"EVALSHA", digest, "1", ScriptKey(kScriptKeys - i)}) == "ours");
  }
}

TEST_CASE("scripts: what changes functions may be sent to every node of a cluster") {
  LivingCluster cluster({.arguments = Steady({})});
  std::vector<Client> clients;
  for (size_t node = 0; node < 3; ++node)
    clients.emplace_back(cluster.node(node).port(), kPatientLimit);

  for (Client& client : clients) CHECK(client.Call({"FUNCTION", "LOAD", Library("1")}) == "lib");
  for (Client& client : clients) {
    CHECK(client.Call({"FUNCTION", "LOAD", Library("2")}) == "-ERR Library 'lib' already exists");
    CHECK(client.Call({"FCALL", "f", "0"}) == "1");
  }
  // Every node has the change by the time of the reply.
  for (int i = 0; i < 10; ++i) {
    const std::string result = std::to_string(i);
    CHECK(clients[static_cast<size_t>(i) % 3].Call(
              {"FUNCTION", "LOAD", "REPLACE", Library(result)}) == "lib");
    for (Client& client : clients) CHECK(client.Call({"FCALL", "f", "0"}) == result);
  }
  const std::string dump = clients[0].Call({"FUNCTION", "DUMP"});
  for (Client& client : clients) CHECK(client.Call({"FUNCTION", "RESTORE", dump}) == "OK");
  for (Client& client : clients) CHECK(client.Call({"FUNCTION", "DELETE", "lib"}) == "OK");
  for (Client& client : clients) {
    CHECK(client.Call({"FUNCTION", "DELETE", "lib"}) == "-ERR Library not found");
    CHECK(client.Call({"FUNCTION", "LIST"}) == "[]");
  }
  for (Client& client : clients) CHECK(client.Call({"FUNCTION", "RESTORE", dump}) == "OK");
  for (Client& client : clients) CHECK(client.Call({"FUNCTION", "FLUSH"}) == "OK");
  for (Client& client : clients) CHECK(client.Call({"FUNCTION", "LIST"}) == "[]");
}

TEST_CASE("acl: what changes a user may be sent to every node of a cluster") {
  LivingCluster cluster({.arguments = Steady({})});
  std::vector<Client> clients;
  for (size_t node = 0; node < 3; ++node)
    clients.emplace_back(cluster.node(node).port(), kPatientLimit);
  CHECK(clients[0].Call({"ACL", "SETUSER", "app", "on", ">old", "~*", "+@all"}) == "OK");
  for (Client& client : clients) {
    CHECK(client.Call({"ACL", "SETUSER", "app", ">new", "<old"}) == "OK");
  }
  for (Client& client : clients) {
    CHECK(
        client.Call({"ACL", "SETUSER", "app", "<other"}).starts_with("-ERR Error in ACL SETUSER"));
    CHECK(client.Call({"AUTH", "app", "old"}).starts_with("-WRONGPASS"));
    CHECK(client.Call({"AUTH", "app", "new"}) == "OK");
  }
}
