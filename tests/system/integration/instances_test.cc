// Servers that share one `dir`, as Debian's redis-server@ units do, and startup messages about
// settings.
#include <doctest/doctest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::ServerProcess;
using integration::TemporaryFolder;

namespace {

std::vector<std::string> Named(const std::string& name) { return {"--dbfilename", name}; }

std::string GetName(const ServerProcess& server) {
  return Client(server.port()).Call({"GET", "name"});
}

std::string ReadAll(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

}  // namespace

TEST_CASE("instances: servers with one dir and their own dbfilename keep their own data") {
  const TemporaryFolder folder;
  const std::vector<std::string> names = {"dump.rdb", "dump-a.rdb", "dump-b.rdb"};
  for (const bool is_first_start : {true, false}) {
    std::vector<std::unique_ptr<ServerProcess>> servers;
    // The second time in another order.
    std::vector<std::string> order = names;
    if (!is_first_start) std::reverse(order.begin(), order.end());
    for (const std::string& name : order) {
      CAPTURE(name);
      servers.push_back(std::make_unique<ServerProcess>(
          ServerProcess::Options{.port = 0, .directory = folder.path(), .arguments = Named(name)}));
      REQUIRE(servers.back()->WaitReady());
      Client client(servers.back()->port());
      if (is_first_start) {
        CHECK(client.Call({"SET", "name", name}) == "OK");
      } else {
        CHECK(client.Call({"GET", "name"}) == name);
      }
    }
    for (const auto& server : servers) CHECK(server->Terminate());
  }
  CHECK(std::filesystem::exists(folder.path() + "/node.meta"));
  CHECK(std::filesystem::exists(folder.path() + "/dump-a.rdb.d/node.meta"));
}

TEST_CASE("instances: the data directory of an earlier version opens unchanged") {
  const TemporaryFolder folder;
  {
    ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {}});
    REQUIRE(server.WaitReady());
    CHECK(Client(server.port()).Call({"SET", "name", "earlier"}) == "OK");
    CHECK(server.Terminate());
  }
  REQUIRE(std::filesystem::remove(folder.path() + "/instance"));  // Older versions lack it.
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = Named("cache.rdb")});
  REQUIRE(server.WaitReady());
  CHECK(GetName(server) == "earlier");
  ServerProcess other({.port = 0, .directory = folder.path(), .arguments = Named("other.rdb")});
  REQUIRE(other.WaitReady());
  CHECK(GetName(other) == "(nil)");
}

TEST_CASE("instances: a new server says that it ignores a file or setting of Redis") {
  const TemporaryFolder folder;
  std::ofstream(folder.path() + "/appendonly.aof") << "*1";
  const std::string log = folder.path() + "/log";
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = {"--logfile", log, "--appendonly no", "--shutdown-timeout 5"}});
  REQUIRE(server.WaitReady());
  const std::string said = ReadAll(log);
  CHECK(said.find("appendonly.aof is not read") != std::string::npos);
  CHECK(said.find("'shutdown-timeout' has no effect") != std::string::npos);
}

TEST_CASE("instances: CONFIG GET maxclients is what the limit on open files allows") {
  const TemporaryFolder folder;
  const std::string program = folder.path() + "/limited";
  std::ofstream(program) << "#!/bin/sh\nulimit -n 1000\nexec " << integration::ServerBinary()
                         << " \"$@\"\n";
  std::filesystem::permissions(program, std::filesystem::perms(0755));
  ServerProcess server(
      {.port = 0, .directory = folder.path(), .arguments = {}, .program = program});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  const std::string reply = client.Call({"CONFIG", "GET", "maxclients"});
  CHECK(reply == "[maxclients, 872]");  // 128 are the server's own.
  CHECK(client.Call({"INFO", "clients"}).find("maxclients:872\r\n") != std::string::npos);
}

TEST_CASE("instances: a node of a cluster refuses the data of a single server, which stays") {
  for (const std::string appendonly : {"yes", "no"}) {
    CAPTURE(appendonly);
    const TemporaryFolder folder;
    ServerProcess single({.directory = folder.path(), .arguments = {"--appendonly", appendonly}});
    REQUIRE(single.WaitReady());
    CHECK(Client(single.port()).Call({"SET", "name", "single"}) == "OK");
    CHECK(single.Terminate());

    ServerProcess node({.port = single.port(),
                        .directory = folder.path(),
                        .arguments = {"--cluster-enabled", "yes", "--seeds",
                                      "127.0.0.1:" + std::to_string(single.port() + 10000)}});
    REQUIRE_FALSE(node.WaitReady());

    single.Start();
    REQUIRE(single.WaitReady());
    CHECK(GetName(single) == "single");
  }
}
