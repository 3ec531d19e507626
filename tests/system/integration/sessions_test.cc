// How sessions end, and the replies and memory use of clients that do not read or send too much.
#include <doctest/doctest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::RawClient;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

// More than the buffers of both sockets take.
constexpr size_t kLargeBytes = 8 << 20;

struct Single {
  explicit Single(const std::vector<std::string>& more = {})
      : server({.port = 0, .directory = folder.path(), .arguments = Arguments(more)}) {
    REQUIRE(server.WaitReady());
  }
  static std::vector<std::string> Arguments(const std::vector<std::string>& more) {
    std::vector<std::string> all = integration::kInMemory;
    all.insert(all.end(), more.begin(), more.end());
    return all;
  }
  std::string Call(const std::vector<std::string>& command) const {
    return Client(server.port()).Call(command);
  }
  // Returns the named client's line of CLIENT LIST, or an empty string.
  std::string LineOf(const std::string& name) const {
    const std::string list = Call({"CLIENT", "LIST"});
    const size_t found = list.find(" name=" + name + " ");
    if (found == std::string::npos) return "";
    const size_t begin = list.rfind('\n', found) + 1;
    return list.substr(begin, list.find('\n', found) - begin);
  }
  bool Has(const std::string& name, const std::string& field) const {
    return (LineOf(name) + " ").find(" " + field + " ") != std::string::npos;
  }

  TemporaryFolder folder;
  ServerProcess server;
};

std::string BulkReply(const std::string& value) {
  return "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
}

// Makes the client request three large replies and leave them unread.
void BeDeaf(RawClient& client, const Single& single, const std::string& name) {
  REQUIRE(client.Send("CLIENT SETNAME " + name + "\r\n"));
  REQUIRE(client.Read(5) == "+OK\r\n");
  REQUIRE(client.Send("GET large\r\nGET large\r\nGET large\r\n"));
  REQUIRE(WaitFor([&] { return single.Has(name, "cmd=get"); }));
}

}  // namespace

TEST_CASE("sessions: what comes behind QUIT is dropped, while earlier replies still wait") {
  const Single single;
  const std::string value(kLargeBytes, 'x');
  REQUIRE(single.Call({"SET", "large", value}) == "OK");
  RawClient client(single.server.port());
  BeDeaf(client, single, "deaf");
  REQUIRE(client.Send("QUIT\r\n"));
  REQUIRE(WaitFor([&] { return single.Has("deaf", "cmd=quit"); }));
  // The server reads each packet separately, because it answers another client in between.
  for (int i = 0; i < 3; ++i) {
    CHECK(client.Send("SET after quit\r\n"));
    CHECK(single.Call({"PING"}) == "PONG");
  }
  CHECK(client.ReadToEnd() == BulkReply(value) + BulkReply(value) + BulkReply(value) + "+OK\r\n");
  CHECK(client.closed());
  CHECK(single.Call({"GET", "after"}) == "(nil)");
}

TEST_CASE("sessions: a client that kills itself is answered, and what it sends next is dropped") {
  const Single single;
  const std::string value(kLargeBytes, 'x');
  REQUIRE(single.Call({"SET", "large", value}) == "OK");
  RawClient client(single.server.port());
  BeDeaf(client, single, "deaf");
  const std::string line = single.LineOf("deaf");
  const std::string id = line.substr(3, line.find(' ') - 3);  // "id=5 addr=..."
  REQUIRE(client.Send("CLIENT KILL ID " + id + " SKIPME no\r\nSET after kill\r\n"));
  REQUIRE(WaitFor([&] { return single.Has("deaf", "cmd=client|kill"); }));
  for (int i = 0; i < 3; ++i) {
    CHECK(client.Send("SET after kill\r\n"));
    CHECK(single.Call({"PING"}) == "PONG");
  }
  const std::string all = client.ReadToEnd();
  CHECK(all.size() == 3 * BulkReply(value).size() + 4);
  CHECK(all.ends_with("\r\n:1\r\n"));
  CHECK(client.closed());
  CHECK(single.Call({"GET", "after"}) == "(nil)");
}

TEST_CASE("sessions: nothing runs any more for a user that was deleted") {
  const Single single;
  const std::string value(kLargeBytes, 'x');
  REQUIRE(single.Call({"SET", "large", value}) == "OK");
  REQUIRE(single.Call({"ACL", "SETUSER", "ann", "on", "nopass", "~*", "+@all"}) == "OK");
  RawClient client(single.server.port());
  REQUIRE(client.Send("AUTH ann any\r\n"));
  REQUIRE(client.Read(5) == "+OK\r\n");
  BeDeaf(client, single, "deaf");
  RawClient blocked(single.server.port());
  REQUIRE(blocked.Send("AUTH ann any\r\nBLPOP list 0\r\n"));
  REQUIRE(blocked.Read(5) == "+OK\r\n");
  REQUIRE(single.Call({"ACL", "DELUSER", "ann"}) == "1");
  for (int i = 0; i < 3; ++i) {
    (void)client.Send("SET after deletion\r\n");
    CHECK(single.Call({"PING"}) == "PONG");
  }
  client.ReadToEnd();
  CHECK(client.closed());
  CHECK(blocked.ReadToEnd().empty());
  CHECK(blocked.closed());
  CHECK(single.Call({"GET", "after"}) == "(nil)");
}

TEST_CASE("sessions: a client that has finished sending gets a large reply to its end") {
  const Single single;
  const std::string value(kLargeBytes, 'x');
  REQUIRE(single.Call({"SET", "large", value}) == "OK");
  RawClient client(single.server.port());
  BeDeaf(client, single, "half");
  client.FinishSending();
  for (int i = 0; i < 3; ++i) CHECK(single.Call({"PING"}) == "PONG");
  CHECK(client.ReadToEnd() == BulkReply(value) + BulkReply(value) + BulkReply(value));
  CHECK(client.closed());
}

TEST_CASE("sessions: a client may send 300,000 commands before it reads the first reply") {
  const Single single;
  const std::string value(1000, 'x');
  REQUIRE(single.Call({"SET", "key", value}) == "OK");
  constexpr size_t kCommands = 300'000;
  std::string commands;
  for (size_t i = 0; i < kCommands; ++i) commands += "GET key\r\n";
  commands += "PING last\r\n";
  RawClient client(single.server.port());
  const uint64_t before = single.server.ResidentBytes();
  REQUIRE(WaitFor([&] {
    commands.erase(0, client.SendSome(commands));
    return commands.empty();
  }));
  CHECK(single.server.ResidentBytes() < before + (200 << 20));  // The replies are 300 MB.
  const std::string last = BulkReply("last");
  const size_t size = kCommands * BulkReply(value).size() + last.size();
  const std::string replies = client.Read(size, std::chrono::minutes(4));
  CHECK(replies.size() == size);
  CHECK(replies.ends_with(last));
}

TEST_CASE("sessions: a client that sends without end and reads nothing is closed, not forgotten") {
  const Single single({"--client-query-buffer-limit", "1mb"});
  const std::string last = std::to_string(kLargeBytes - 1);  // The command itself must be small.
  REQUIRE(single.Call({"SETRANGE", "large", last, "x"}) == std::to_string(kLargeBytes));
  RawClient client(single.server.port());
  std::string commands;
  for (int i = 0; i < 100'000; ++i) commands += "GET large\r\n";
  REQUIRE(WaitFor([&] {
    client.SendSome(commands);
    return client.closed();
  }));
  CHECK(single.Call({"PING"}) == "PONG");
}

TEST_CASE("sessions: a client without a password that reads nothing is closed, and costs little") {
  const Single single;
  REQUIRE(single.Call({"CONFIG", "SET", "requirepass", "secret"}) == "OK");
  const uint64_t before = single.server.ResidentBytes();
  RawClient client(single.server.port());
  std::string commands;
  for (int i = 0; i < 100'000; ++i) commands += "GET key\r\n";
  REQUIRE(WaitFor([&] {
    client.SendSome(commands);
    return client.closed();
  }));
  CHECK(single.server.ResidentBytes() < before + (16 << 20));
  Client other(single.server.port());
  CHECK(other.Call({"AUTH", "secret"}) == "OK");
}

TEST_CASE("sessions: a long pipeline of slow commands does not keep others waiting for its end") {
  const Single single;
  constexpr size_t kCommands = 300;
  std::string commands;
  for (size_t i = 0; i < kCommands; ++i) commands += "DEBUG SLEEP 0.01\r\n";
  RawClient busy(single.server.port());
  REQUIRE(busy.Send(commands));
  const std::string first = busy.Read(5);
  CHECK(single.Call({"PING"}) == "PONG");
  const std::string replies = first + busy.Read(SIZE_MAX, std::chrono::milliseconds(1));
  CHECK(replies.size() < kCommands * 5);
  CHECK((replies + busy.Read(kCommands * 5 - replies.size(), std::chrono::seconds(60))).size() ==
        kCommands * 5);
}

TEST_CASE("sessions: timeout closes idle clients, but none that waits or listens") {
  const Single single({"--timeout", "1"});
  RawClient blocked(single.server.port());
  REQUIRE(blocked.Send("BLPOP list 0\r\n"));
  RawClient subscriber(single.server.port());
  REQUIRE(subscriber.Send("SUBSCRIBE channel\r\n"));
  RawClient idle(single.server.port());
  REQUIRE(idle.Send("PING\r\n"));
  CHECK(idle.ReadToEnd(std::chrono::seconds(20)) == "+PONG\r\n");
  CHECK(idle.closed());
  CHECK(single.Call({"PUBLISH", "channel", "message"}) == "1");
  CHECK(single.Call({"RPUSH", "list", "value"}) == "1");
  CHECK(blocked.ReadUntil("value\r\n") == "*2\r\n$4\r\nlist\r\n$5\r\nvalue\r\n");
}

TEST_CASE("sessions: a node ends in order while some of its clients are idle and some are busy") {
  const TemporaryFolder folder;
  const uint16_t port = integration::FreePorts();
  ServerProcess server(
      {.port = port,
       .directory = folder.path(),
       .arguments = {"--cluster-enabled", "yes", "--bootstrap-expect", "1", "--partitions", "1",
                     "--seeds", "127.0.0.1:" + std::to_string(port + 10000)}});
  REQUIRE(server.WaitReady());
  REQUIRE(WaitFor([&] { return Client(port).Call({"SET", "key", "value"}) == "OK"; }));
  std::vector<Client> idle;
  for (int i = 0; i < 3; ++i) {
    idle.emplace_back(port);
    REQUIRE(idle.back().Call({"PING"}) == "PONG");
  }
  std::atomic<int> answered{0};
  std::vector<std::thread> busy;
  for (int i = 0; i < 2; ++i) {
    busy.emplace_back([&] {
      Client client(port);
      while (client.Call({"PING"}) == "PONG") ++answered;
    });
  }
  CHECK(WaitFor([&] { return answered > 100; }));
  CHECK(server.Terminate());
  for (std::thread& thread : busy) thread.join();
}
