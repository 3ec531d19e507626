// The observable effects of settings, at startup and when changed at run time.
#include <doctest/doctest.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::kInMemory;
using integration::RawClient;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

std::string InfoField(Client& client, const std::string& name) {
  const std::string info = client.Call({"INFO"});
  const size_t at = info.find("\n" + name + ":");
  if (at == std::string::npos) return "(none)";
  const size_t begin = at + name.size() + 2;
  return info.substr(begin, info.find('\r', begin) - begin);
}

// Whether `use` (bind or connect) succeeds with this address.
bool Can(decltype(connect)* use, const char* host, uint16_t port) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host, std::to_string(port).c_str(), &hints, &found) != 0) return false;
  const int fd = socket(found->ai_family, SOCK_STREAM, 0);
  const bool can = fd >= 0 && use(fd, found->ai_addr, found->ai_addrlen) == 0;
  if (fd >= 0) close(fd);
  freeaddrinfo(found);
  return can;
}

bool Accepts(const char* host, uint16_t port) { return Can(connect, host, port); }
bool HasIpv6() { return Can(bind, "::1", 0); }

}  // namespace

TEST_CASE("settings: maxmemory refuses what grows at once, and not what reads or deletes") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"CONFIG", "SET", "maxmemory", "2mb"}) == "OK");
  CHECK(client.Call({"SET", "big", std::string(3 << 20, 'x')}) == "OK");
  CHECK(client.Call({"SET", "more", "1"}).starts_with("-OOM "));
  CHECK(client.Call({"STRLEN", "big"}) == std::to_string(3 << 20));
  CHECK(client.Call({"DEL", "big"}) == "1");
  CHECK(client.Call({"SET", "more", "1"}) == "OK");
}

TEST_CASE("settings: proto-max-bulk-len changes for connections that are open") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  // Send only the length. Closing a connection with unread input resets it, which may lose the
  // reply.
  integration::RawClient open(server.port());
  REQUIRE(open.Send("PING\r\n"));
  CHECK(open.Read(7) == "+PONG\r\n");
  Client client(server.port());
  CHECK(client.Call({"CONFIG", "SET", "proto-max-bulk-len", "1mb"}) == "OK");
  REQUIRE(open.Send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1048577\r\n"));
  CHECK(open.ReadToEnd() == "-ERR Protocol error: invalid bulk length\r\n");
}

TEST_CASE("settings: a password that is set at run time asks new clients, not those that are in") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client first(server.port());
  CHECK(first.Call({"CONFIG", "SET", "requirepass", "secret"}) == "OK");
  CHECK(first.Call({"PING"}) == "PONG");
  Client second(server.port());
  CHECK(second.Call({"PING"}) == "-NOAUTH Authentication required.");
  CHECK(first.Call({"CONFIG", "SET", "requirepass", ""}) == "OK");
  CHECK(second.Call({"PING"}) == "PONG");
}

TEST_CASE("settings: timeout and maxclients act on a running server") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"CONFIG", "SET", "maxclients", "1"}) == "OK");
  RawClient refused(server.port());
  CHECK(refused.ReadToEnd() == "-ERR max number of clients reached\r\n");
  CHECK(client.Call({"CONFIG", "SET", "maxclients", "100", "timeout", "1"}) == "OK");
  RawClient idle(server.port());
  idle.ReadToEnd();
  CHECK(idle.closed());
  CHECK(Client(server.port())
            .Call({"CONFIG", "SET", "maxclients", "4000000000"})
            .starts_with("-ERR CONFIG SET failed (possibly related to argument 'maxclients') - The "
                         "operating system is not able to handle"));
}

TEST_CASE("settings: an output buffer limit ends a client whose output grows beyond it") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"CONFIG", "SET", "client-output-buffer-limit", "normal 8mb 0 0"}) == "OK");
  CHECK(client.Call({"SET", "big", std::string(4 << 20, 'x')}) == "OK");
  RawClient slow(server.port());
  std::string commands;
  for (int i = 0; i < 20; ++i) commands += "GET big\r\n";
  CHECK(slow.Send(commands));
  CHECK(WaitFor([&] { return InfoField(client, "connected_clients") == "1"; }));
}

TEST_CASE("settings: save points make checkpoints, also with a log, and changes are counted") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0, .directory = folder.path(), .arguments = {"--appendonly", "yes", "--save", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  for (int i = 0; i < 10; ++i) client.Call({"SET", "k" + std::to_string(i), "v"});
  CHECK(InfoField(client, "rdb_changes_since_last_save") == "10");
  const std::string start = client.Call({"LASTSAVE"});
  CHECK(std::stoll(start) > 1'700'000'000);
  CHECK(client.Call({"CONFIG", "SET", "save", "1 5"}) == "OK");
  CHECK(WaitFor([&] { return InfoField(client, "rdb_changes_since_last_save") == "0"; }));
  CHECK(WaitFor([&] { return client.Call({"LASTSAVE"}) != start; }));
}

TEST_CASE("settings: encodings follow their thresholds, at start and at run time") {
  const TemporaryFolder folder;
  std::vector<std::string> arguments = kInMemory;
  arguments.insert(arguments.end(), {"--hash-max-listpack-entries", "1"});
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = arguments});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  const auto encoding = [&](const char* key) { return client.Call({"OBJECT", "ENCODING", key}); };
  CHECK(client.Call({"HSET", "hash", "a", "1"}) == "1");
  CHECK(encoding("hash") == "listpack");
  CHECK(client.Call({"HSET", "hash", "b", "2"}) == "1");
  CHECK(encoding("hash") == "hashtable");

  const auto set = [&](const char* name, const char* value) {
    CHECK(client.Call({"CONFIG", "SET", name, value}) == "OK");
  };
  set("hash-max-listpack-entries", "512");
  set("hash-max-listpack-value", "3");
  client.Call({"HSET", "few", "a", "123", "b", "456"});
  CHECK(encoding("few") == "listpack");
  client.Call({"HSET", "few", "c", "long"});
  CHECK(encoding("few") == "hashtable");

  set("set-max-intset-entries", "2");
  client.Call({"SADD", "set", "1", "2"});
  CHECK(encoding("set") == "intset");
  client.Call({"SADD", "set", "3"});
  CHECK(encoding("set") == "hashtable");

  set("zset-max-listpack-entries", "2");
  client.Call({"ZADD", "zset", "1", "a", "2", "b"});
  CHECK(encoding("zset") == "listpack");
  client.Call({"ZADD", "zset", "3", "c"});
  CHECK(encoding("zset") == "skiplist");
  set("zset-max-listpack-value", "3");
  client.Call({"ZADD", "other", "1", "long"});
  CHECK(encoding("other") == "skiplist");

  set("list-max-listpack-size", "2");
  client.Call({"RPUSH", "list", "a", "b", "c", "d", "e"});
  CHECK(encoding("list") == "quicklist");
  CHECK(client.Call({"LINSERT", "list", "BEFORE", "c", "x"}) == "6");
  CHECK(client.Call({"LSET", "list", "1", "y"}) == "OK");
  CHECK(client.Call({"LINDEX", "list", "2"}) == "x");
  CHECK(client.Call({"LINDEX", "list", "-1"}) == "e");
}

TEST_CASE("settings: a second server on the same port is refused") {
  for (const char* threads : {"1", "2"}) {
    CAPTURE(threads);
    const TemporaryFolder folder;
    const TemporaryFolder other;
    std::vector<std::string> arguments = kInMemory;
    arguments.insert(arguments.end(), {"--threads", threads});
    ServerProcess server({.port = 0, .directory = folder.path(), .arguments = arguments});
    REQUIRE(server.WaitReady());
    ServerProcess second(
        {.port = server.port(), .directory = other.path(), .arguments = arguments});
    CHECK(WaitFor([&] { return !second.IsRunning(); }));
  }
}

TEST_CASE("settings: bind takes optional addresses that are not there, and IPv6") {
  const TemporaryFolder folder;
  std::vector<std::string> arguments = kInMemory;
  arguments.insert(arguments.end(), {"--bind", "127.0.0.1 -::1 -192.0.2.77"});
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = arguments});
  REQUIRE(server.WaitReady());
  CHECK(Accepts("::1", server.port()) == HasIpv6());
}

TEST_CASE("settings: other nodes connect on every address of bind, as clients do") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = {"--cluster-enabled", "yes", "--discovery", "static", "--seeds", "127.0.0.1:1",
                     "--bind", "127.0.0.1 127.0.0.2 -::1"}});
  REQUIRE(server.WaitReady());
  const auto bus_port = static_cast<uint16_t>(server.port() + 10000);
  CHECK(Accepts("127.0.0.1", bus_port));
  CHECK(Accepts("127.0.0.2", bus_port));
  CHECK_FALSE(Accepts("127.0.0.3", bus_port));
  CHECK(Accepts("::1", bus_port) == HasIpv6());
}

TEST_CASE("settings: a weaker appendfsync is refused when it cannot be written down") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--appendonly", "yes", "--appendfsync", "always"}});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  // node.meta is written under this name first.
  REQUIRE(std::filesystem::create_directory(folder.path() + "/node.meta.tmp"));
  for (const std::string setting : {"appendfsync", "loglevel"}) {
    std::vector<std::string> command = {"CONFIG", "SET", "appendfsync", "everysec"};
    if (setting == "loglevel") command.insert(command.end(), {"loglevel", "warning"});
    CHECK(client.Call(command).starts_with("-ERR CONFIG SET failed"));
  }
  CHECK(client.Call({"CONFIG", "GET", "appendfsync"}) == "[appendfsync, always]");
  CHECK(client.Call({"CONFIG", "GET", "loglevel"}) == "[loglevel, notice]");
  CHECK(client.Call({"SET", "key", "value"}) == "OK");
  REQUIRE(std::filesystem::remove(folder.path() + "/node.meta.tmp"));
  CHECK(client.Call({"CONFIG", "SET", "appendfsync", "everysec"}) == "OK");
}

TEST_CASE("settings: a renamed command is logged under its own name") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = {"--rename-command", "incr", "plus", "--rename-command", "flushall", ""}});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"PLUS", "n"}) == "1");
  CHECK(client.Call({"EVAL", "return redis.call('plus', KEYS[1])", "1", "n"}) == "2");
  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"plus", "n"}) == "QUEUED");
  CHECK(client.Call({"EXEC"}) == "[3]");
  CHECK(client.Call({"INCR", "n"}) ==
        "-ERR unknown command 'INCR', with args beginning with: 'n' ");
  CHECK(client.Call({"FLUSHALL"}).starts_with("-ERR unknown command 'FLUSHALL'"));
  CHECK(client.Call({"EVAL", "return redis.call('flushall')", "0"})
            .starts_with("-ERR Unknown Redis command called from script"));
  server.Kill();
  server.Start();
  REQUIRE(server.WaitReady());
  CHECK(Client(server.port()).Call({"GET", "n"}) == "3");
}

TEST_CASE("settings: min-replicas-to-write refuses writes where there are fewer") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"SET", "key", "value"}) == "OK");
  CHECK(client.Call({"CONFIG", "SET", "min-replicas-to-write", "1"}) == "OK");
  CHECK(client.Call({"SET", "key", "other"}) == "-NOREPLICAS Not enough good replicas to write.");
  CHECK(client.Call({"GET", "key"}) == "value");
  CHECK(client.Call({"EVAL", "return redis.call('set', KEYS[1], 1)", "1", "key"})
            .starts_with("-NOREPLICAS"));
  CHECK(client.Call({"CONFIG", "SET", "min-slaves-to-write", "0"}) == "OK");
  CHECK(client.Call({"SET", "key", "other"}) == "OK");
}

TEST_CASE("settings: databases says how many there are, and none is forgotten with fewer") {
  const TemporaryFolder folder;
  {
    ServerProcess server(
        {.port = 0, .directory = folder.path(), .arguments = {"--databases", "100"}});
    REQUIRE(server.WaitReady());
    Client client(server.port());
    CHECK(client.Call({"SELECT", "100"}) == "-ERR DB index is out of range");
    CHECK(client.Call({"SELECT", "99"}) == "OK");
    CHECK(client.Call({"SET", "key", "value"}) == "OK");
    CHECK(client.Call({"COPY", "key", "key", "DB", "98"}) == "1");
    CHECK(client.Call({"MOVE", "key", "100"}) == "-ERR DB index is out of range");
    CHECK(client.Call({"SWAPDB", "98", "3"}) == "OK");
  }
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--databases", "4"}});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"SELECT", "4"}) == "-ERR DB index is out of range");
  CHECK(client.Call({"SELECT", "3"}) == "OK");
  CHECK(client.Call({"GET", "key"}) == "value");
  CHECK(client.Call({"INFO", "keyspace"}).find("db99:keys=1") != std::string::npos);
}

TEST_CASE("settings: maxmemory-clients ends the largest client, unless it must stay") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"CONFIG", "SET", "maxmemory-clients", "8mb"}) == "OK");
  RawClient large(server.port());
  RawClient kept(server.port());
  const std::string unfinished = "*2\r\n$4\r\nECHO\r\n$9000000\r\n";
  CHECK(kept.Send("CLIENT NO-EVICT ON\r\n" + unfinished + std::string(5 << 20, 'x')));
  large.Send(unfinished + std::string(4 << 20, 'x'));  // It may be evicted before the last byte.
  large.ReadToEnd();
  CHECK(large.closed());
  CHECK(InfoField(client, "evicted_clients") == "1");
  CHECK(InfoField(client, "connected_clients") == "2");
}

TEST_CASE("settings: shutdown-on-sigterm says whether a signal saves") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  for (const bool saves : {true, false}) {
    REQUIRE(server.WaitReady());
    Client client(server.port());
    const std::string value = saves ? "saved" : "lost";
    CHECK(client.Call({"SET", "key", value}) == "OK");
    CHECK(client.Call({"CONFIG", "SET", "shutdown-on-sigterm", saves ? "save" : "nosave", "save",
                       "3600 1"}) == "OK");
    CHECK(server.Terminate());
    server.Start();
    REQUIRE(server.WaitReady());
    CHECK(Client(server.port()).Call({"GET", "key"}) == "saved");
  }
}
