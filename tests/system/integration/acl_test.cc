// ACL users on a single server, and in a cluster, where all nodes share them.
#include <doctest/doctest.h>

#include <fstream>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::LivingCluster;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

constexpr const char* kNoCommand = "-NOPERM User alice has no permissions to run the 'set' command";
constexpr const char* kNoKey = "-NOPERM No permissions to access a key";

bool LetsIn(uint16_t port, const std::string& user, const std::string& password) {
  Client client(port);
  return client.Call({"AUTH", user, password}) == "OK";
}

}  // namespace

TEST_CASE("acl: what a user may do follows his rules, also where he is connected already") {
  const TemporaryFolder folder;
  ServerProcess server({.directory = folder.path(), .arguments = {"--threads", "2"}});
  REQUIRE(server.WaitReady());
  Client admin(server.port());
  Client alice(server.port());
  CHECK(admin.Call({"ACL", "SETUSER", "alice", "on", ">pw", "+@all", "-set", "~a*"}) == "OK");
  CHECK(alice.Call({"AUTH", "alice", "pw"}) == "OK");
  CHECK(alice.Call({"SET", "a", "1"}) == kNoCommand);
  CHECK(alice.Call({"GET", "b"}) == kNoKey);
  for (const char* eval : {"EVAL", "EVAL_RO"})
    CHECK(alice.Call({eval, "return redis.call('exists', 'b')", "0"})
              .starts_with("-ERR ACL failure in script: No permissions to access a key"));
  CHECK(alice.Call({"MULTI"}) == "OK");
  CHECK(alice.Call({"INCR", "a"}) == "QUEUED");
  CHECK(admin.Call({"ACL", "SETUSER", "alice", "resetkeys", "+set"}) == "OK");
  CHECK(alice.Call({"EXEC"}) ==
        "[-NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
        "EXEC call. This command is no longer allowed for the following reason: no permission to "
        "touch the specified keys]");
  CHECK(admin.Call({"ACL", "DELUSER", "alice"}) == "1");
  CHECK(alice.Call({"PING"}) == "(closed)");
}

TEST_CASE("acl: a blocked client takes nothing from a key that it has lost the right to") {
  const TemporaryFolder folder;
  ServerProcess server({.directory = folder.path(), .arguments = {}});
  REQUIRE(server.WaitReady());
  Client admin(server.port());
  integration::RawClient alice(server.port());
  CHECK(admin.Call({"ACL", "SETUSER", "alice", "on", ">pw", "+@all", "~a", "~b"}) == "OK");
  REQUIRE(alice.Send("AUTH alice pw\r\n"));
  CHECK(alice.ReadReply() == "+OK\r\n");
  for (const std::string key : {"a", "b"}) {
    REQUIRE(alice.Send("BLPOP " + key + " 0\r\n"));
    REQUIRE(WaitFor([&] {
      return admin.Call({"INFO", "clients"}).find("\nblocked_clients:1") != std::string::npos;
    }));
    CHECK(admin.Call({"ACL", "SETUSER", "alice", "resetkeys", "~a", key == "a" ? "~b" : "~c"}) ==
          "OK");
    CHECK(admin.Call({"RPUSH", key, "x"}) == "1");
    const std::string reply =
        key == "b" ? std::string(kNoKey) + "\r\n" : "*2\r\n$1\r\na\r\n$1\r\nx\r\n";
    CHECK(alice.Read(reply.size()) == reply);
    CHECK(admin.Call({"LLEN", key}) == (key == "b" ? "1" : "0"));
  }
}

TEST_CASE("acl: a server on its own has its users out of its configuration or a file") {
  const TemporaryFolder folder;
  const std::string file = folder.path() + "/users.acl";
  std::ofstream(file) << "user default off\nuser bob on >pw ~* &* +@all\n";
  ServerProcess server({.directory = folder.path(), .arguments = {"--aclfile", file}});
  const auto asks = [&] {
    return Client(server.port()).Call({"PING"}) == "-NOAUTH Authentication required.";
  };
  REQUIRE(WaitFor(asks));
  Client client(server.port());
  CHECK(client.Call({"AUTH", "bob", "pw"}) == "OK");
  CHECK(client.Call({"ACL", "SETUSER", "carol", "on", ">pw"}) == "OK");
  CHECK(client.Call({"ACL", "SAVE"}) == "OK");
  CHECK(server.Terminate());
  server.Start();
  REQUIRE(WaitFor(asks));
  Client again(server.port());
  CHECK(again.Call({"AUTH", "carol", "pw"}) == "OK");
}

TEST_CASE("acl: in a cluster every node has the same users, before it lets clients in") {
  LivingCluster cluster({.arguments = {"--threads", "2"}});
  Client admin(cluster.node(0).port());
  CHECK(admin.Call({"ACL", "SETUSER", "alice", "on", ">pw", "+@all", "~*"}) == "OK");
  for (size_t node = 0; node < 3; ++node) {
    CHECK(WaitFor([&] { return LetsIn(cluster.node(node).port(), "alice", "pw"); }));
  }
  // Concurrent changes through two nodes both take effect.
  Client other(cluster.node(1).port());
  for (int i = 0; i < 20; ++i) {
    const std::string key = "~k" + std::to_string(i);
    admin.Append({"ACL", "SETUSER", "alice", "resetkeys", key});
    other.Append({"ACL", "SETUSER", "user" + std::to_string(i), "on", "nopass"});
    CHECK(admin.Receive() == "OK");
    CHECK(other.Receive() == "OK");
  }
  const auto users = [&](size_t node) {
    return Client(cluster.node(node).port()).Call({"ACL", "LIST"});
  };
  CHECK(WaitFor([&] { return users(2) == users(0) && users(1) == users(0); }));
  CHECK(users(0).find("user19") != std::string::npos);

  CHECK(admin.Call({"ACL", "SETUSER", "default", "off"}) == "OK");
  cluster.node(2).Kill();
  cluster.node(2).Start();
  CHECK(WaitFor([&] { return Client(cluster.node(2).port()).connected(); }));
  CHECK(Client(cluster.node(2).port()).Call({"GET", "a"}) == "-NOAUTH Authentication required.");
  CHECK(WaitFor([&] { return LetsIn(cluster.node(2).port(), "alice", "pw"); }));

  const size_t added = cluster.Add({"--requirepass", "pw"});  // It must prove a password.
  CHECK(WaitFor([&] { return LetsIn(cluster.node(added).port(), "alice", "pw"); }));
}
