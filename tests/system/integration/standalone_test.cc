// A single server as an ordinary Redis client sees it.
#include <doctest/doctest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <thread>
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

const std::vector<std::string> kDurable = {"--appendonly", "yes", "--appendfsync", "always"};

std::vector<std::string> With(std::vector<std::string> base, const std::vector<std::string>& more) {
  base.insert(base.end(), more.begin(), more.end());
  return base;
}

// Sets `key` with a short TTL, and repeats that with a longer one until `in_time` returns true.
bool SetBriefly(Client& client, const std::string& key, const std::function<bool()>& in_time) {
  for (int ttl_ms = 100; ttl_ms < 30'000; ttl_ms *= 2) {
    REQUIRE(client.Call({"SET", key, "v", "PX", std::to_string(ttl_ms)}) == "OK");
    if (in_time()) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("standalone: what was acknowledged is there after kill -9") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kDurable});
  REQUIRE(server.WaitReady());
  {
    Client client(server.port());
    for (int i = 0; i < 500; ++i) {
      const std::string n = std::to_string(i);
      client.Append({"SET", "key" + n, "value" + n});
    }
    for (int i = 0; i < 500; ++i) REQUIRE(client.Receive() == "OK");
    CHECK(client.Call({"RPUSH", "list", "a", "b", "c"}) == "3");
    CHECK(client.Call({"SADD", "set", "m"}) == "1");
    CHECK(client.Call({"HSET", "hash", "f", "v"}) == "1");
    CHECK(client.Call({"ZADD", "zset", "1.5", "m"}) == "1");
    CHECK(client.Call({"DEL", "key0"}) == "1");
    CHECK(client.Call({"PEXPIREAT", "key1", "33000000000000"}) == "1");
    CHECK(client.Call({"SELECT", "9"}) == "OK");
    CHECK(client.Call({"SET", "in9", "9"}) == "OK");
  }

  for (int round = 0; round < 2; ++round) {  // The second round reads the first recovery's files.
    CAPTURE(round);
    server.Kill();
    server.Start();
    REQUIRE(server.WaitReady());
    Client client(server.port());
    REQUIRE(WaitFor([&] { return client.Call({"DBSIZE"}) == "503"; }));
    CHECK(client.Call({"GET", "key0"}) == "(nil)");
    for (int i = 1; i < 500; ++i) {
      const std::string n = std::to_string(i);
      REQUIRE(client.Call({"GET", "key" + n}) == "value" + n);
    }
    CHECK(client.Call({"LRANGE", "list", "0", "-1"}) == "[a, b, c]");
    CHECK(client.Call({"SMEMBERS", "set"}) == "[m]");
    CHECK(client.Call({"HGET", "hash", "f"}) == "v");
    CHECK(client.Call({"ZSCORE", "zset", "m"}) == "1.5");
    CHECK(client.Call({"PEXPIRETIME", "key1"}) == "33000000000000");
    CHECK(client.Call({"SELECT", "9"}) == "OK");
    CHECK(client.Call({"GET", "in9"}) == "9");
  }
}

TEST_CASE("standalone: SIGTERM ends the server cleanly, and nothing is missing afterwards") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kDurable});
  REQUIRE(server.WaitReady());
  CHECK(Client(server.port()).Call({"SET", "k", "v"}) == "OK");
  CHECK(server.Terminate());
  server.Start();
  REQUIRE(server.WaitReady());
  CHECK(Client(server.port()).Call({"GET", "k"}) == "v");
}

TEST_CASE("standalone: without a log a stop saves everything, however it is asked for") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--appendonly", "no", "--save", "3600 1"}});
  const auto restarted = [&server] {
    REQUIRE(WaitFor([&] { return !server.IsRunning(); }));
    server.Start();
    REQUIRE(server.WaitReady());
    return Client(server.port()).Call({"DBSIZE"});
  };
  constexpr int kKeys = 20'000;
  const std::string fill = "for i = 1, " + std::to_string(kKeys) +
                           " do redis.call('set', ARGV[1] .. i, i) end return 'OK'";
  REQUIRE(server.WaitReady());

  // Service managers may send it twice.
  CHECK(Client(server.port()).Call({"EVAL", fill, "0", "a"}) == "OK");
  server.Signal(SIGTERM);
  server.Signal(SIGTERM);
  std::this_thread::sleep_for(std::chrono::milliseconds(2));
  server.Signal(SIGTERM);
  CHECK(restarted() == std::to_string(kKeys));

  // Stop during a checkpoint that lacks the latest writes.
  Client client(server.port());
  CHECK(client.Call({"EVAL", fill, "0", "b"}) == "OK");
  CHECK(client.Call({"BGSAVE"}) == "Background saving started");
  CHECK(client.Call({"EVAL", fill, "0", "c"}) == "OK");
  CHECK(client.Call({"SHUTDOWN"}) == "(closed)");
  CHECK(restarted() == std::to_string(3 * kKeys));
}

TEST_CASE("standalone: a checkpoint and what came after it are both there after kill -9") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kDurable});
  REQUIRE(server.WaitReady());
  {
    Client client(server.port());
    CHECK(client.Call({"SET", "before", "1"}) == "OK");
    CHECK(client.Call({"SET", "deleted", "1"}) == "OK");
    CHECK(client.Call({"SAVE"}) == "OK");
    CHECK(client.Call({"SET", "after", "2"}) == "OK");
    CHECK(client.Call({"DEL", "deleted"}) == "1");
  }
  server.Kill();
  server.Start();
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"MGET", "before", "after", "deleted"}) == "[1, 2, (nil)]");
}

TEST_CASE("standalone: replies of a pipeline come in the order of the commands") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kDurable});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  for (int i = 0; i < 1000; ++i) {
    const std::string n = std::to_string(i);
    client.Append({"SET", "k", n});
    client.Append({"GET", "k"});
    client.Append({"ECHO", n});
    client.Append({"NOSUCHCOMMAND"});
  }
  for (int i = 0; i < 1000; ++i) {
    CAPTURE(i);
    REQUIRE(client.Receive() == "OK");
    REQUIRE(client.Receive() == std::to_string(i));
    REQUIRE(client.Receive() == std::to_string(i));
    REQUIRE(client.Receive().starts_with("-ERR unknown command 'NOSUCHCOMMAND'"));
  }
}

TEST_CASE("standalone: MULTI is atomic, WATCH sees other clients, errors abort") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kDurable});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  Client other(server.port());

  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"INCR", "n"}) == "QUEUED");
  CHECK(other.Call({"GET", "n"}) == "(nil)");
  CHECK(client.Call({"RPUSH", "l", "a"}) == "QUEUED");
  CHECK(client.Call({"EXEC"}) == "[1, 1]");

  CHECK(client.Call({"WATCH", "n"}) == "OK");
  CHECK(other.Call({"INCR", "n"}) == "2");
  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"SET", "n", "100"}) == "QUEUED");
  CHECK(client.Call({"EXEC"}) == "(nil)");
  CHECK(client.Call({"GET", "n"}) == "2");

  // A watched key that has expired has changed, even if the transaction touches no key.
  REQUIRE(SetBriefly(client, "brief", [&] {
    return client.Call({"UNWATCH"}) == "OK" && client.Call({"WATCH", "brief"}) == "OK" &&
           client.Call({"EXISTS", "brief"}) == "1";
  }));
  CHECK(WaitFor([&] { return other.Call({"EXISTS", "brief"}) == "0"; }));
  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"PING"}) == "QUEUED");
  CHECK(client.Call({"EXEC"}) == "(nil)");

  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"SET", "n"}) == "-ERR wrong number of arguments for 'set' command");
  CHECK(client.Call({"EXEC"}) == "-EXECABORT Transaction discarded because of previous errors.");

  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"SET", "n", "7"}) == "QUEUED");
  CHECK(client.Call({"DISCARD"}) == "OK");
  CHECK(client.Call({"GET", "n"}) == "2");
  CHECK(client.Call({"EXEC"}) == "-ERR EXEC without MULTI");
}

// A transaction waits for its work on other threads. WAIT inside it does not block, as in Redis.
TEST_CASE("standalone: commands that come behind EXEC run after it") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0, .directory = folder.path(), .arguments = With(kInMemory, {"--threads", "2"})});
  REQUIRE(server.WaitReady());
  for (int connection = 0; connection < 4; ++connection) {  // On both threads.
    Client client(server.port());
    for (const std::vector<std::string>& inside : std::vector<std::vector<std::string>>{
             {"WAIT", "2", "60000"}, {"CONFIG", "SET", "timeout", "0"}, {"CLIENT", "LIST"}}) {
      CAPTURE(inside[0]);
      client.Append({"MULTI"});
      client.Append({"SET", "k", "3"});
      client.Append(inside);
      client.Append({"EXEC"});
      client.Append({"GET", "k"});
      client.Append({"SET", "k", "9"});
      client.Append({"GET", "k"});
      for (const char* reply : {"OK", "QUEUED", "QUEUED"}) CHECK(client.Receive() == reply);
      CHECK(client.Receive().starts_with("[OK, "));
      for (const char* reply : {"3", "OK", "9"}) CHECK(client.Receive() == reply);
    }
  }
}

TEST_CASE("standalone: with two threads no update under WATCH is lost") {
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0, .directory = folder.path(), .arguments = With(kInMemory, {"--threads", "2"})});
  REQUIRE(server.WaitReady());
  constexpr int kClients = 6;
  constexpr int kUpdates = 30;
  std::vector<std::thread> clients;
  for (int i = 0; i < kClients; ++i) {
    clients.emplace_back([port = server.port()] {
      Client client(port);
      for (int done = 0; done < kUpdates;) {
        client.Call({"WATCH", "n"});
        const std::string now = client.Call({"GET", "n"});
        const int next = now == "(nil)" ? 1 : std::stoi(now) + 1;
        client.Call({"MULTI"});
        client.Call({"SET", "n", std::to_string(next)});
        if (client.Call({"EXEC"}) == "[OK]") ++done;
      }
    });
  }
  for (std::thread& client : clients) client.join();
  CHECK(Client(server.port()).Call({"GET", "n"}) == std::to_string(kClients * kUpdates));
}

TEST_CASE("standalone: keys expire, by reading and by themselves") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  REQUIRE(SetBriefly(client, "k", [&] { return client.Call({"GET", "k"}) == "v"; }));
  const std::chrono::milliseconds left(std::stoll(client.Call({"PTTL", "k"})));
  CHECK(WaitFor(
      [&] {
        return client.Call({"GET", "k"}) == "(nil)";
      },
      left + std::chrono::seconds(2)));
  CHECK(client.Call({"TTL", "k"}) == "-2");

  for (int i = 0; i < 100; ++i) {
    CHECK(client.Call({"SET", "k" + std::to_string(i), "v", "PX", "50"}) == "OK");
  }
  CHECK(WaitFor([&] { return client.Call({"DBSIZE"}) == "0"; }, std::chrono::seconds(10)));
}

TEST_CASE("standalone: there are 16 databases that do not see each other") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  for (int i = 0; i < 16; ++i) {
    CHECK(client.Call({"SELECT", std::to_string(i)}) == "OK");
    CHECK(client.Call({"GET", "k"}) == "(nil)");
    CHECK(client.Call({"SET", "k", std::to_string(i)}) == "OK");
  }
  CHECK(client.Call({"SELECT", "16"}) == "-ERR DB index is out of range");
  CHECK(client.Call({"SELECT", "-1"}) == "-ERR DB index is out of range");
  CHECK(client.Call({"COPY", "a", "b", "DB", "16"}) == "-ERR DB index is out of range");
  CHECK(client.Call({"COPY", "a", "b", "DB", "2147483648"}) ==
        "-ERR value is out of range, value must between -2147483648 and 2147483647");
  CHECK(client.Call({"SELECT", "3"}) == "OK");
  CHECK(client.Call({"FLUSHDB"}) == "OK");
  CHECK(client.Call({"DBSIZE"}) == "0");
  CHECK(client.Call({"SELECT", "4"}) == "OK");
  CHECK(client.Call({"GET", "k"}) == "4");
  CHECK(client.Call({"FLUSHALL"}) == "OK");
  CHECK(client.Call({"DBSIZE"}) == "0");
}

TEST_CASE("standalone: a client that goes while it waits for replicas is forgotten") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  {
    std::vector<std::unique_ptr<RawClient>> waiting;
    for (int i = 0; i < 20; ++i) {
      waiting.push_back(std::make_unique<RawClient>(server.port()));
      REQUIRE(waiting.back()->Send("WAIT 5 0\r\n"));
    }
    Client client(server.port());
    REQUIRE(WaitFor([&] {
      return client.Call({"INFO", "clients"}).find("connected_clients:21\r") != std::string::npos;
    }));
  }
  Client client(server.port());
  CHECK(WaitFor([&] {
    return client.Call({"INFO", "clients"}).find("connected_clients:1\r") != std::string::npos;
  }));
}

TEST_CASE("standalone: a damaged checkpoint ends a server that has no peers to ask") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client(server.port()).Call({"SET", "k", std::string(5000, 'v')});
  CHECK(Client(server.port()).Call({"SAVE"}) == "OK");
  server.Kill();
  for (const auto& file :
       std::filesystem::recursive_directory_iterator(folder.path() + "/checkpoints")) {
    if (file.path().extension() != ".sst") continue;
    std::fstream table(file.path(), std::ios::in | std::ios::out | std::ios::binary);
    table.seekp(static_cast<std::streamoff>(file.file_size() / 4));
    table << "damage";
  }
  server.Start();
  CHECK(WaitFor([&] { return !server.IsRunning(); }));
}

TEST_CASE("standalone: CONFIG reads by pattern, sets, and refuses what makes no sense") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"CONFIG", "GET", "maxmemory"}) == "[maxmemory, 0]");
  CHECK(client.Call({"CONFIG", "SET", "maxmemory", "100mb"}) == "OK");
  CHECK(client.Call({"CONFIG", "GET", "maxmemory"}) == "[maxmemory, 104857600]");
  CHECK(client.Call({"CONFIG", "GET", "maxmemor[y]"}) == "[maxmemory, 104857600]");
  CHECK(client.Call({"CONFIG", "GET", "no-such-setting"}) == "[]");
  CHECK(client.Call({"CONFIG", "SET", "maxmemory", "many"}).starts_with("-ERR CONFIG SET failed"));
  CHECK(client.Call({"CONFIG", "SET", "no-such-setting", "1"}).starts_with("-ERR Unknown option"));
  CHECK(client.Call({"CONFIG", "GET", "maxmemory"}) == "[maxmemory, 104857600]");
}

TEST_CASE("standalone: an unknown setting or a bad value is refused at the start") {
  const TemporaryFolder folder;
  for (const std::vector<std::string>& wrong :
       {std::vector<std::string>{"--no-such-setting", "1"}, {"--maxclients", "many"}}) {
    ServerProcess server({.port = 0, .directory = folder.path(), .arguments = wrong});
    CHECK(WaitFor([&] { return !server.IsRunning(); }));
  }
}

TEST_CASE("standalone: a port that another server listens on is refused") {
  const TemporaryFolder folder;
  const TemporaryFolder other_folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  ServerProcess other(
      {.port = server.port(), .directory = other_folder.path(), .arguments = kInMemory});
  CHECK(WaitFor([&] { return !other.IsRunning(); }));
}

TEST_CASE("standalone: maxclients turns away the next client with an error") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = With(kInMemory, {"--maxclients", "10"})});
  REQUIRE(server.WaitReady());
  std::vector<std::unique_ptr<Client>> clients;
  WaitFor([&] {  // WaitReady's connections may take a moment to close.
    clients.clear();
    for (int i = 0; i < 10; ++i) clients.push_back(std::make_unique<Client>(server.port()));
    for (const auto& client : clients) {
      if (client->Call({"PING"}) != "PONG") return false;
    }
    return true;
  });
  RawClient eleventh(server.port());
  CHECK(eleventh.ReadToEnd() == "-ERR max number of clients reached\r\n");
  CHECK(eleventh.closed());

  clients.pop_back();
  CHECK(WaitFor([&] { return Client(server.port()).Call({"PING"}) == "PONG"; }));
}

TEST_CASE("standalone: a unix socket serves as well as TCP") {
  const TemporaryFolder folder;
  const std::string path = folder.path() + "/socket";
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = With(kInMemory, {"--unixsocket", path})});
  REQUIRE(server.WaitReady());
  Client by_socket(path);
  REQUIRE(by_socket.connected());
  CHECK(by_socket.Call({"SET", "k", "v"}) == "OK");
  CHECK(Client(server.port()).Call({"GET", "k"}) == "v");
}

TEST_CASE("standalone: RESP3 has its own nil, maps and doubles, and HELLO 2 goes back") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  RawClient client(server.port());
  REQUIRE(client.Send("HELLO 3\r\n"));
  CHECK(client.Read(1) == "%");
  // The length of HELLO's reply depends on the version, so read up to a marker.
  REQUIRE(client.Send("ECHO end\r\n"));
  const std::string hello = client.ReadUntil("$3\r\nend\r\n");
  CHECK(hello.find("$5\r\nproto\r\n:3\r\n") != std::string::npos);

  REQUIRE(client.Send("GET none\r\nHSET h f v\r\nHGETALL h\r\nZADD z 1.5 m\r\nZSCORE z m\r\n"));
  const std::string replies = "_\r\n:1\r\n%1\r\n$1\r\nf\r\n$1\r\nv\r\n:1\r\n,1.5\r\n";
  CHECK(client.Read(replies.size()) == replies);

  REQUIRE(client.Send("HELLO 2\r\n"));
  CHECK(client.Read(1) == "*");
  REQUIRE(client.Send("HELLO 4\r\n"));
  const std::string refusal = "-NOPROTO unsupported protocol version\r\n";
  CHECK(client.ReadUntil(refusal).ends_with(refusal));
}

TEST_CASE("standalone: a password is asked for before anything else") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = With(kInMemory, {"--requirepass", "secret"})});
  REQUIRE(WaitFor([&] { return Client(server.port()).connected(); }));
  Client client(server.port());
  CHECK(client.Call({"GET", "k"}) == "-NOAUTH Authentication required.");
  CHECK(client.Call({"AUTH", "wrong"}).starts_with("-WRONGPASS"));
  CHECK(client.Call({"AUTH", "secret"}) == "OK");
  REQUIRE(WaitFor([&] { return client.Call({"PING"}) == "PONG"; }));
  CHECK(client.Call({"SET", "k", "v"}) == "OK");
}

TEST_CASE("standalone: replies far larger than a socket's buffer arrive as they were written") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  // The value does not repeat, so misplaced bytes are detected.
  std::string value;
  for (int i = 0; value.size() < (8 << 20); ++i) value += std::to_string(i) + ",";
  Client client(server.port());
  REQUIRE(client.Call({"SET", "big", value}) == "OK");

  RawClient raw(server.port());
  constexpr int kReplies = 4;
  std::string expected;
  std::string asked;
  for (int i = 0; i < kReplies; ++i) {
    expected += "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
    asked += "GET big\r\n";
  }
  REQUIRE(raw.Send(asked));
  CHECK((raw.Read(expected.size()) == expected));
}

TEST_CASE("standalone: a refused EXEC ends its transaction") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  RawClient raw(server.port());
  REQUIRE(raw.Send("MULTI\r\nEXEC x\r\nEXEC\r\n"));
  const std::string expected =
      "+OK\r\n-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' "
      "command\r\n-ERR EXEC without MULTI\r\n";
  CHECK(raw.Read(expected.size()) == expected);
}

TEST_CASE(
    "standalone: without a log the last checkpoint outlives the process, with and without one") {
  const TemporaryFolder folder;
  for (const char* appendonly : {"no", "no", "yes", "yes"}) {
    CAPTURE(appendonly);
    ServerProcess server(
        {.port = 0, .directory = folder.path(), .arguments = {"--appendonly", appendonly}});
    REQUIRE(WaitFor([&] { return Client(server.port()).connected(); }));
    Client client(server.port());
    REQUIRE(WaitFor([&] { return !client.Call({"GET", "k"}).starts_with("-LOADING"); }));
    client.Call({"APPEND", "k", "x"});
    CHECK(client.Call({"SAVE"}) == "OK");
  }
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {}});
  REQUIRE(WaitFor([&] { return Client(server.port()).connected(); }));
  Client client(server.port());
  REQUIRE(WaitFor([&] { return !client.Call({"GET", "k"}).starts_with("-LOADING"); }));
  CHECK(client.Call({"GET", "k"}) == "xxxx");
}

TEST_CASE("standalone: what waits for EXEC counts as unread input, and is bounded") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kInMemory});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  REQUIRE(client.Call({"CONFIG", "SET", "client-query-buffer-limit", "1mb"}) == "OK");
  const std::string value(400'000, 'x');
  for (int round = 0; round < 3; ++round) {  // Each transaction is counted separately.
    CHECK(client.Call({"MULTI"}) == "OK");
    CHECK(client.Call({"SET", "a", value}) == "QUEUED");
    CHECK(client.Call({"SET", "b", value}) == "QUEUED");
    CHECK(client.Call({"EXEC"}) == "[OK, OK]");
  }
  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"SET", "a", value}) == "QUEUED");
  CHECK(client.Call({"SET", "a", value}) == "QUEUED");
  CHECK(client.Call({"SET", "a", value}) == "(closed)");
  CHECK(Client(server.port()).Call({"PING"}) == "PONG");
}

TEST_CASE("standalone: SLOWLOG knows the commands of all threads, and those of transactions") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--threads", "2", "--slowlog-log-slower-than", "0"}});
  REQUIRE(server.WaitReady());
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 4; ++i) {
    Client& client = *clients.emplace_back(std::make_unique<Client>(server.port()));
    CHECK(client.Call({"CLIENT", "SETNAME", "client" + std::to_string(i)}) == "OK");
    CHECK(client.Call({"SET", "alone" + std::to_string(i), "x"}) == "OK");
    CHECK(client.Call({"MULTI"}) == "OK");
    CHECK(client.Call({"SET", "together" + std::to_string(i), "x"}) == "QUEUED");
    CHECK(client.Call({"EXEC"}) == "[OK]");
  }
  const auto count = [](const std::string& text, const std::string& part) {
    int found = 0;
    for (size_t at = 0; (at = text.find(part, at)) != std::string::npos; ++at) ++found;
    return found;
  };
  for (int i = 0; i < 4; ++i) {
    const std::string number = std::to_string(i);
    CAPTURE(number);
    const std::string log = clients[0]->Call({"SLOWLOG", "GET", "-1"});
    CAPTURE(log);
    CHECK(count(log, "[SET, alone" + number + ", x]") == 1);
    CHECK(count(log, "[SET, together" + number + ", x]") == 1);
    const size_t at = log.find("[SET, together" + number);
    CHECK(log.substr(at, log.find("]]", at) - at).find("client" + number) != std::string::npos);
  }
}

TEST_CASE("standalone: what changes the node counts for the next command of a pipeline") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = {"--threads", "2"}});
  REQUIRE(server.WaitReady());
  for (int i = 0; i < 20; ++i) {
    RawClient client(server.port());
    const std::string name = "f" + std::to_string(i);
    client.Send("FUNCTION LOAD \"#!lua name=" + name + "\\nredis.register_function('" + name +
                "', function() return 7 end)\"\r\nFCALL " + name + " 0\r\nFUNCTION DELETE " + name +
                "\r\nFCALL " + name + " 0\r\nACL SETUSER " + name + " on nopass +ping\r\nAUTH " +
                name + " x\r\nPING\r\n");
    const std::string expected =
        "$" + std::to_string(name.size()) + "\r\n" + name +
        "\r\n:7\r\n+OK\r\n-ERR Function not found\r\n+OK\r\n+OK\r\n+PONG\r\n";
    CHECK(client.Read(expected.size()) == expected);
  }
}
