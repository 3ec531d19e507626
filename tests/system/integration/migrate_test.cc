// MIGRATE between two servers, either of which may be Redis.
#include <doctest/doctest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::ServerProcess;
using integration::TemporaryFolder;

namespace {

const std::vector<std::string> kWithoutFiles = {"--appendonly", "no", "--save", ""};

std::vector<std::string> MigrateTo(const ServerProcess& target, const std::string& key,
                                   const std::vector<std::string>& more = {}) {
  std::vector<std::string> command = {"MIGRATE", "127.0.0.1", std::to_string(target.port()),
                                      key,       "0",         "5000"};
  command.insert(command.end(), more.begin(), more.end());
  return command;
}

}  // namespace

TEST_CASE("migrate: keys of all types move to Redis and back") {
  const TemporaryFolder folder;
  const TemporaryFolder other_folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kWithoutFiles});
  ServerProcess redis({.port = 0,
                       .directory = other_folder.path(),
                       .arguments = kWithoutFiles,
                       .program = "redis-server"});
  REQUIRE(server.WaitReady());
  REQUIRE(redis.WaitReady());
  Client ours(server.port());
  Client theirs(redis.port());
  ours.Call({"SET", "string", std::string(1000, 'x'), "EX", "1000"});
  ours.Call({"RPUSH", "list", "a", "1", std::string(5000, 'y')});
  ours.Call({"SADD", "set", "a", "b"});
  ours.Call({"HSET", "hash", "f", "v"});
  ours.Call({"ZADD", "zset", "1.5", "m"});
  const std::string before = ours.Call({"DEBUG", "DIGEST"});

  const std::vector<std::string> all = {"KEYS", "string", "list", "set", "hash", "zset", "none"};
  CHECK(ours.Call(MigrateTo(redis, "", all)) == "OK");
  CHECK(ours.Call({"DBSIZE"}) == "0");
  CHECK(theirs.Call({"DBSIZE"}) == "5");
  CHECK(theirs.Call({"LRANGE", "list", "0", "1"}) == "[a, 1]");
  CHECK(ours.Call(MigrateTo(redis, "string")) == "NOKEY");

  CHECK(theirs.Call(MigrateTo(server, "", all)) == "OK");
  CHECK(theirs.Call({"DBSIZE"}) == "0");
  CHECK(ours.Call({"DEBUG", "DIGEST"}) == before);
  CHECK(ours.Call({"TTL", "string"}) != "-1");
}

TEST_CASE(
    "migrate: what the target refuses stays, and a target that is not "
    "there is an error") {
  const TemporaryFolder folder;
  const TemporaryFolder other_folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kWithoutFiles});
  REQUIRE(server.WaitReady());
  std::vector<std::string> arguments = kWithoutFiles;
  arguments.insert(arguments.end(), {"--requirepass", "secret"});
  ServerProcess target({.port = 0, .directory = other_folder.path(), .arguments = arguments});
  Client client(server.port());
  REQUIRE(integration::WaitFor([&] {
    return Client(target.port()).Call({"AUTH", "secret"}) == "OK";
  }));
  Client other(target.port());
  REQUIRE(other.Call({"AUTH", "secret"}) == "OK");
  REQUIRE(integration::WaitFor([&] { return other.Call({"PING"}) == "PONG"; }));

  client.Call({"SET", "key", "here"});
  CHECK(client.Call(MigrateTo(target, "key")).find("NOAUTH") != std::string::npos);
  other.Call({"SET", "key", "there"});
  const std::vector<std::string> auth = {"AUTH", "secret"};
  CHECK(client.Call(MigrateTo(target, "key", auth)).find("BUSYKEY") != std::string::npos);
  CHECK(client.Call({"GET", "key"}) == "here");
  CHECK(client.Call(MigrateTo(target, "key", {"COPY", "REPLACE", "AUTH", "secret"})) == "OK");
  CHECK(client.Call({"GET", "key"}) == "here");
  CHECK(other.Call({"GET", "key"}) == "here");

  target.Kill();
  CHECK(client.Call(MigrateTo(target, "key", auth)).starts_with("-IOERR"));
  CHECK(client.Call({"GET", "key"}) == "here");
}

// Every write ends up on one of the two servers. The source deletes nothing that the target lacks.
TEST_CASE("migrate: writes to a key that is on its way are not lost") {
  const TemporaryFolder folder;
  const TemporaryFolder other_folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kWithoutFiles});
  ServerProcess target({.port = 0, .directory = other_folder.path(), .arguments = kWithoutFiles});
  REQUIRE(server.WaitReady());
  REQUIRE(target.WaitReady());
  Client client(server.port());
  Client other(target.port());
  int64_t written = 0;
  int64_t moved = 0;
  for (int round = 0; round < 100; ++round) {
    constexpr int kWrites = 20;
    std::thread writer([&] {
      Client own(server.port());
      for (int i = 0; i < kWrites; ++i) own.Call({"RPUSH", "list", std::to_string(i)});
    });
    const std::string reply = client.Call(MigrateTo(target, "list"));
    writer.join();
    written += kWrites;
    if (reply == "OK") moved += std::stoll(other.Call({"LLEN", "list"}));
    // After an error the list is on both servers, and the source's copy counts.
    other.Call({"DEL", "list"});
  }
  CHECK(moved > 0);
  CHECK(moved + std::stoll(client.Call({"LLEN", "list"})) == written);
}

TEST_CASE("migrate: a key moves although it changes all the time") {
  const TemporaryFolder folder;
  const TemporaryFolder other_folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kWithoutFiles});
  ServerProcess target({.port = 0, .directory = other_folder.path(), .arguments = kWithoutFiles});
  REQUIRE(server.WaitReady());
  REQUIRE(target.WaitReady());
  Client client(server.port());
  REQUIRE(client.Call({"RPUSH", "list", std::string(4 << 20, 'x')}) == "1");
  int64_t length = 1;
  std::thread writer([&] {
    Client own(server.port());
    while (own.Call({"RPUSHX", "list", "x"}) == std::to_string(length + 1)) ++length;
  });
  CHECK(client.Call(MigrateTo(target, "list")) == "OK");
  CHECK(client.Call({"DEL", "list"}) == "0");
  writer.join();
  CHECK(Client(target.port()).Call({"LLEN", "list"}) == std::to_string(length));
}
