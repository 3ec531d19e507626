// The server as a process among others: signals, pid files, ports, log files, what `ps` shows.
#include <doctest/doctest.h>
#include <sys/mount.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"
#include "tests/system/integration/tiny_disk.h"

using integration::Client;
using integration::kInMemory;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::TinyDisk;
using integration::WaitFor;

namespace {

std::vector<std::string> InMemoryWith(std::vector<std::string> arguments,
                                      const std::vector<std::string>& more) {
  arguments.insert(arguments.end(), more.begin(), more.end());
  return arguments;
}

std::string ContentOf(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

bool Has(const std::string& path, const std::string& text) {
  return ContentOf(path).find(text) != std::string::npos;
}

std::string LogOf(const std::string& directory, uint16_t port) {
  return directory + "/server-" + std::to_string(port) + ".log";
}

// Starts two servers that compete for one resource, and checks that one serves and the other exits.
void CheckOneServes(const ServerProcess::Options& first, const ServerProcess::Options& second) {
  std::array<std::unique_ptr<ServerProcess>, 2> servers = {std::make_unique<ServerProcess>(first),
                                                           std::make_unique<ServerProcess>(second)};
  REQUIRE(WaitFor([&] { return servers[0]->IsRunning() != servers[1]->IsRunning(); }));
  ServerProcess& left = servers[0]->IsRunning() ? *servers[0] : *servers[1];
  CHECK(left.WaitReady());
  CHECK(left.Terminate());
}

}  // namespace

TEST_CASE("process: signals that Redis ignores do not end the server") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  for (const int signal : {SIGHUP, SIGPIPE}) {
    CAPTURE(signal);
    server.Signal(signal);
    CHECK(Client(server.port()).Call({"PING"}) == "PONG");
  }
  CHECK(server.Terminate());
}

TEST_CASE("process: the pid file goes with the server, and is not that of one that cannot start") {
  const TemporaryFolder folder;
  const TemporaryFolder other;
  const std::string pid_file = folder.path() + "/pid";
  const std::vector<std::string> arguments = InMemoryWith(kInMemory, {"--pidfile", pid_file});
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = arguments});
  REQUIRE(server.WaitReady());
  const std::string pid = ContentOf(pid_file);
  CHECK(!pid.empty());
  {
    const ServerProcess second(
        {.port = server.port(), .directory = other.path(), .arguments = arguments});
    CHECK(WaitFor([&] { return !second.IsRunning(); }));
  }
  CHECK(ContentOf(pid_file) == pid);
  server.Signal(SIGINT);
  CHECK(WaitFor([&] { return !server.IsRunning(); }));
  CHECK(!std::filesystem::exists(pid_file));
}

TEST_CASE("process: the log says who ended the server, and why it has no pid file") {
  const TemporaryFolder folder;
  const std::string log = folder.path() + "/log";
  const std::string pid_file = folder.path() + "/none/pid";
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = InMemoryWith(kInMemory, {"--logfile", log, "--pidfile", pid_file})});
  REQUIRE(server.WaitReady());
  CHECK(Client(server.port()).Call({"SHUTDOWN"}) == "(closed)");
  CHECK(WaitFor([&] { return !server.IsRunning(); }));
  const std::string told = ContentOf(log);
  CHECK(told.find("a client has sent SHUTDOWN") != told.npos);
  CHECK(told.find(pid_file + ": No such file") != told.npos);
}

TEST_CASE("process: of two servers that start at once on one port, one serves") {
  for (const std::string threads : {"1", "2"}) {
    for (const std::string address : {"127.0.0.1", "*"}) {
      CAPTURE(threads);
      CAPTURE(address);
      const TemporaryFolder folder;
      const TemporaryFolder other;
      const uint16_t port = integration::FreePorts();
      const std::vector<std::string> arguments = InMemoryWith(kInMemory, {"--threads", threads});
      CheckOneServes({.port = port,
                      .directory = folder.path(),
                      .arguments = InMemoryWith(arguments, {"--bind", "127.0.0.1"})},
                     {.port = port,
                      .directory = other.path(),
                      .arguments = InMemoryWith(arguments, {"--bind", address})});
    }
  }
}

TEST_CASE("process: of two servers that start at once, one has the port for HTTP or for nodes") {
  const auto cluster = [](const std::string& port) {
    return std::vector<std::string>{"--cluster-enabled",
                                    "yes",
                                    "--cluster-port",
                                    port,
                                    "--discovery",
                                    "static",
                                    "--seeds",
                                    "127.0.0.1:" + port,
                                    "--bootstrap-expect",
                                    "1",
                                    "--replication-factor",
                                    "1",
                                    "--bind",
                                    "127.0.0.1"};
  };
  const uint16_t shared = integration::FreePorts();
  const std::string port = std::to_string(shared);
  for (const std::vector<std::string>& arguments :
       {InMemoryWith(kInMemory, {"--http-port", port}), cluster(port)}) {
    const TemporaryFolder folder;
    const TemporaryFolder other;
    const uint16_t ports = integration::FreePorts(2);
    CheckOneServes({.port = ports, .directory = folder.path(), .arguments = arguments},
                   {.port = static_cast<uint16_t>(ports + 1),
                    .directory = other.path(),
                    .arguments = arguments});
  }
}

TEST_CASE("process: of two servers that start at once on one unix socket, one serves") {
  const TemporaryFolder folder;
  const TemporaryFolder other;
  const uint16_t ports = integration::FreePorts(2);
  const std::vector<std::string> arguments =
      InMemoryWith(kInMemory, {"--unixsocket", folder.path() + "/socket"});
  CheckOneServes({.port = ports, .directory = folder.path(), .arguments = arguments},
                 {.port = static_cast<uint16_t>(ports + 1),
                  .directory = other.path(),
                  .arguments = arguments});
}

TEST_CASE("process: an address that is named twice is listened on once") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = InMemoryWith(kInMemory, {"--bind", "localhost", "127.0.0.1", "*"})});
  REQUIRE(server.WaitReady());
  CHECK(Client(server.port()).Call({"PING"}) == "PONG");
}

TEST_CASE("process: a unix socket is taken over from a dead server only, and never cut short") {
  const TemporaryFolder folder;
  const TemporaryFolder other;
  const std::string path = folder.path() + "/socket";
  const std::vector<std::string> arguments = InMemoryWith(kInMemory, {"--unixsocket", path});
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = arguments});
  REQUIRE(server.WaitReady());
  server.Kill();
  CHECK(std::filesystem::exists(path));
  server.Start();
  REQUIRE(server.WaitReady());
  {
    const ServerProcess second({.port = 0, .directory = other.path(), .arguments = arguments});
    CHECK(WaitFor([&] { return !second.IsRunning(); }));
  }
  CHECK(Client(path).Call({"PING"}) == "PONG");
  CHECK(server.Terminate());
  CHECK(!std::filesystem::exists(path));

  const std::string longer = other.path() + "/" + std::string(120, 'x');
  const ServerProcess refused({.port = 0,
                               .directory = other.path(),
                               .arguments = InMemoryWith(kInMemory, {"--unixsocket", longer})});
  CHECK(WaitFor([&] { return !refused.IsRunning(); }));
  CHECK(Has(LogOf(other.path(), refused.port()), "longer than 107 bytes"));
}

TEST_CASE("process: a log file that was moved, removed or truncated is written again") {
  const TemporaryFolder folder;
  const std::string log = folder.path() + "/logs/log";  // In a folder that does not exist yet.
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = InMemoryWith(kInMemory, {"--logfile", log})});
  REQUIRE(server.WaitReady());
  REQUIRE(WaitFor([&] { return Has(log, "Ready to accept connections"); }));
  Client client(server.port());
  std::filesystem::rename(log, log + ".1");
  CHECK(client.Call({"SAVE"}) == "OK");
  CHECK(Has(log, "checkpoint done"));
  CHECK(!Has(log + ".1", "checkpoint done"));
  std::filesystem::remove(log);
  CHECK(client.Call({"SAVE"}) == "OK");
  CHECK(Has(log, "checkpoint done"));
  std::filesystem::resize_file(log, 0);  // copytruncate
  CHECK(client.Call({"SAVE"}) == "OK");
  CHECK(Has(log, "checkpoint done"));
  CHECK(ContentOf(log).find('\0') == std::string::npos);
}

TEST_CASE("process: ps shows no password") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = InMemoryWith(kInMemory, {"--requirepass", "verysecret", "--masterauth",
                                             "evenmore", "--maxclients", "100"})});
  REQUIRE(WaitFor([&] {
    return Client(server.port()).Call({"AUTH", "verysecret"}) == "OK" || !server.IsRunning();
  }));
  const std::string shown = ContentOf("/proc/" + std::to_string(server.pid()) + "/cmdline");
  CHECK(shown.find("verysecret") == std::string::npos);
  CHECK(shown.find("evenmore") == std::string::npos);
  const auto word = [](const std::string& text) { return text + std::string(1, '\0'); };
  CHECK(shown.find(word("--requirepass") + word("***") + word("--masterauth") + word("***") +
                   word("--maxclients") + word("100")) != std::string::npos);
}

TEST_CASE("process: a server that keeps nothing needs no directory that it can write") {
  TinyDisk disk("4m");
  if (!disk.mounted()) return;
  std::filesystem::create_directory(disk.data());
  const TemporaryFolder folder;
  const std::string log = folder.path() + "/log";
  REQUIRE(disk.ForbidWrites());
  ServerProcess server({.port = 0,
                        .directory = disk.data(),
                        .arguments = InMemoryWith(kInMemory, {"--logfile", log})});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"SET", "key", "value"}) == "OK");
  CHECK(client.Call({"SAVE"}).starts_with("-ERR"));
  CHECK(client.Call({"SET", "key", "new"}) == "OK");
  CHECK(client.Call({"GET", "key"}) == "new");
  CHECK(server.Terminate());

  const ServerProcess keeps({.port = 0,
                             .directory = disk.data(),
                             .arguments = {"--appendonly", "yes", "--logfile", log}});
  CHECK(WaitFor([&] { return !keeps.IsRunning(); }));
}

TEST_CASE("process: memory returns to the system after FLUSHALL") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  REQUIRE(client.Call({"PING"}) == "PONG");
  const uint64_t before = server.ResidentBytes();
  constexpr int kKeys = 100'000;
  const std::string value(600, 'x');
  for (int i = 0; i < kKeys; ++i) client.Append({"SET", "key" + std::to_string(i), value});
  for (int i = 0; i < kKeys; ++i) REQUIRE(client.Receive() == "OK");
  CHECK(server.ResidentBytes() > before + kKeys * value.size());
  CHECK(client.Call({"FLUSHALL"}) == "OK");
  // The server is idle meanwhile.
  CHECK(WaitFor([&] { return server.ResidentBytes() < before + (20 << 20); },
                std::chrono::seconds(60)));
}
