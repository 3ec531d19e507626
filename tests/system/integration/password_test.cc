// All nodes of a cluster have the same password.
#include <doctest/doctest.h>

#include <string>

#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::Cluster;
using integration::WaitFor;

namespace {

bool Accepts(uint16_t port, const std::string& password) {
  return Client(port).Call({"AUTH", password}) == "OK";
}

void SetPassword(uint16_t port, const std::string& password, const std::string& before) {
  Client client(port);
  if (!before.empty()) REQUIRE(client.Call({"AUTH", before}) == "OK");
  REQUIRE(client.Call({"CONFIG", "SET", "requirepass", password}) == "OK");
}

void CheckAll(const Cluster& cluster, const std::string& password, bool accepted) {
  CAPTURE(password);
  for (const uint16_t port : cluster.ports()) {
    CAPTURE(port);
    CHECK(WaitFor([&] { return Accepts(port, password) == accepted; }));
  }
}

}  // namespace

TEST_CASE("password: ACL SETUSER adds one on all nodes, and CONFIG SET leaves only its own") {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  SetPassword(cluster.ports()[0], "old", "");
  CheckAll(cluster, "old", true);
  Client admin(cluster.ports()[1]);
  REQUIRE(admin.Call({"AUTH", "old"}) == "OK");
  REQUIRE(admin.Call({"ACL", "SETUSER", "default", ">new"}) == "OK");
  CheckAll(cluster, "new", true);
  CheckAll(cluster, "old", true);
  SetPassword(cluster.ports()[2], "new", "new");
  CheckAll(cluster, "old", false);
  CheckAll(cluster, "new", true);
}

TEST_CASE("password: a new one counts also where ACL SETUSER has changed the default user") {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  SetPassword(cluster.ports()[0], "old", "");
  CheckAll(cluster, "old", true);
  Client admin(cluster.ports()[0]);
  REQUIRE(admin.Call({"AUTH", "old"}) == "OK");
  REQUIRE(admin.Call({"ACL", "SETUSER", "default", "-debug"}) == "OK");

  cluster.RestartAll({"--requirepass", "new"});
  CheckAll(cluster, "new", true);
  CheckAll(cluster, "old", false);
  Client client(cluster.ports()[1]);
  REQUIRE(client.Call({"AUTH", "new"}) == "OK");
  CHECK(client.Call({"DEBUG", "JMAP"}).starts_with("-NOPERM"));
}

TEST_CASE("password: the first one closes a default user that ACL SETUSER has changed") {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  REQUIRE(Client(cluster.ports()[0]).Call({"ACL", "SETUSER", "default", "-debug"}) == "OK");
  cluster.RestartAll({"--requirepass", "first"});
  for (const uint16_t port : cluster.ports())
    CHECK(WaitFor([&] { return Client(port).Call({"GET", "a"}).starts_with("-NOAUTH"); }));
  CheckAll(cluster, "first", true);
}

TEST_CASE("password: CONFIG SET closes and opens all nodes of one Redis") {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  cluster.RestartAll({"--cluster-view", "one-redis"});
  REQUIRE(WaitFor([&] { return Client(cluster.ports()[0]).Call({"SET", "a", "1"}) == "OK"; }));
  SetPassword(cluster.ports()[0], "first", "");
  CheckAll(cluster, "first", true);
  for (const uint16_t port : cluster.ports())
    CHECK(Client(port).Call({"FLUSHALL"}).starts_with("-NOAUTH"));
  SetPassword(cluster.ports()[0], "", "first");
  for (const uint16_t port : cluster.ports())
    CHECK(WaitFor([&] { return Client(port).Call({"GET", "a"}) == "1"; }));
}

TEST_CASE("password: a client that has logged in stays so when its node joins a cluster") {
  const uint16_t first_port = integration::FreePorts(2);
  const auto second_port = static_cast<uint16_t>(first_port + 1);
  const std::string seeds = "127.0.0.1:" + std::to_string(first_port + 10000) +
                            ",127.0.0.1:" + std::to_string(second_port + 10000);
  const integration::TemporaryFolder folders[2];
  const auto options = [&](uint16_t port) {
    return integration::ServerProcess::Options{
        .port = port,
        .directory = folders[port - first_port].path(),
        .arguments = {"--cluster-enabled", "yes", "--discovery", "static", "--seeds", seeds,
                      "--bootstrap-expect", "2", "--requirepass", "secret"}};
  };
  integration::ServerProcess first(options(first_port));
  REQUIRE(WaitFor([&] { return Accepts(first_port, "secret"); }));
  Client client(first_port);
  Client stranger(first_port);
  REQUIRE(client.Call({"AUTH", "secret"}) == "OK");
  REQUIRE(client.Call({"CLUSTER", "INFO"}).find("cluster_state:fail") != std::string::npos);

  integration::ServerProcess second(options(second_port));
  CHECK(WaitFor([&] {
    return client.Call({"CLUSTER", "INFO"}).find("cluster_state:ok") != std::string::npos;
  }));
  CHECK(stranger.Call({"PING"}).find("NOAUTH") != std::string::npos);
}
