// Push messages: channels, keyspace notifications and invalidations.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::RawClient;
using integration::ServerProcess;
using integration::TemporaryFolder;

namespace {

const std::vector<std::string> kTwoListeners = {"--appendonly", "no", "--save", "",
                                                "--threads",    "2"};

std::string Bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

// Sends a line, and checks that exactly this comes back.
void Expect(RawClient& client, const std::string& line, const std::string& expected) {
  if (!line.empty()) REQUIRE(client.Send(line + "\r\n"));
  CAPTURE(line);
  CHECK(client.Read(expected.size()) == expected);
}

void UseResp3(RawClient& client) {
  Expect(client, "HELLO 3\r\nPING", "%7\r\n");
  client.ReadUntil("+PONG\r\n");
}

}  // namespace

TEST_CASE("listening: messages reach channels and patterns on all threads, and are counted") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoListeners});
  REQUIRE(server.WaitReady());
  Client publisher(server.port());
  CHECK(publisher.Call({"PUBLISH", "news", "x"}) == "0");
  std::vector<std::unique_ptr<RawClient>> listeners;
  for (int i = 0; i < 8; ++i) {
    RawClient& listener = *listeners.emplace_back(std::make_unique<RawClient>(server.port()));
    Expect(listener, "SUBSCRIBE news", "*3\r\n" + Bulk("subscribe") + Bulk("news") + ":1\r\n");
  }
  RawClient pattern(server.port());
  Expect(pattern, "PSUBSCRIBE n*s", "*3\r\n" + Bulk("psubscribe") + Bulk("n*s") + ":1\r\n");
  CHECK(publisher.Call({"PUBLISH", "news", "hello"}) == "9");
  for (const auto& listener : listeners) {
    Expect(*listener, "", "*3\r\n" + Bulk("message") + Bulk("news") + Bulk("hello"));
  }
  Expect(pattern, "", "*4\r\n" + Bulk("pmessage") + Bulk("n*s") + Bulk("news") + Bulk("hello"));
  listeners.clear();
  CHECK(integration::WaitFor([&] { return publisher.Call({"PUBLISH", "news", "x"}) == "1"; }));
}

TEST_CASE("listening: in a transaction a message leaves in its turn") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoListeners});
  REQUIRE(server.WaitReady());
  RawClient listener(server.port());
  UseResp3(listener);
  Expect(listener, "SUBSCRIBE news", ">3\r\n" + Bulk("subscribe") + Bulk("news") + ":1\r\n");
  Client writer(server.port());
  CHECK(writer.Call({"MULTI"}) == "OK");
  CHECK(writer.Call({"SET", "key", "new"}) == "QUEUED");
  CHECK(writer.Call({"PUBLISH", "news", "key"}) == "QUEUED");
  CHECK(writer.Call({"EXEC"}) == "[OK, 1]");
  Expect(listener, "", ">3\r\n" + Bulk("message") + Bulk("news") + Bulk("key"));
  Expect(listener, "GET key", Bulk("new"));
}

TEST_CASE("listening: copies that a client keeps are called out of date, once") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoListeners});
  REQUIRE(server.WaitReady());
  RawClient reader(server.port());
  UseResp3(reader);
  Expect(reader, "CLIENT TRACKING ON", "+OK\r\n");
  Expect(reader, "GET key", "_\r\n");
  Client writer(server.port());
  CHECK(writer.Call({"SET", "key", "1"}) == "OK");
  CHECK(writer.Call({"SET", "key", "2"}) == "OK");
  Expect(reader, "", ">2\r\n" + Bulk("invalidate") + "*1\r\n" + Bulk("key"));
  Expect(reader, "PING", "+PONG\r\n");
  Expect(reader, "GET key", Bulk("2"));
  CHECK(writer.Call({"FLUSHALL"}) == "OK");
  Expect(reader, "", ">2\r\n" + Bulk("invalidate") + "_\r\n");
}

TEST_CASE("listening: whoever keeps copies of more keys than are remembered is told") {
  const TemporaryFolder folder;
  std::vector<std::string> arguments = kTwoListeners;
  arguments.insert(arguments.end(), {"--tracking-table-max-keys", "1"});
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = arguments});
  REQUIRE(server.WaitReady());
  RawClient reader(server.port());
  UseResp3(reader);
  Expect(reader, "CLIENT TRACKING ON", "+OK\r\n");
  Expect(reader, "MGET a b", "*2\r\n_\r\n_\r\n");
  const std::string forgotten = ">2\r\n" + Bulk("invalidate") + "*1\r\n" + Bulk("?");
  std::string told = reader.Read(forgotten.size());
  REQUIRE(told.size() == forgotten.size());
  char& key = told[told.size() - 3];
  CHECK((key == 'a' || key == 'b'));
  key = '?';
  CHECK(told == forgotten);
}

TEST_CASE("listening: keyspace notifications come when the change is there") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoListeners});
  REQUIRE(server.WaitReady());
  Client writer(server.port());
  CHECK(writer.Call({"CONFIG", "SET", "notify-keyspace-events", "Kx"}) == "OK");
  RawClient listener(server.port());
  const std::string channel = "__keyspace@0__:key";
  Expect(listener, "SUBSCRIBE " + channel, "*3\r\n" + Bulk("subscribe") + Bulk(channel) + ":1\r\n");
  CHECK(writer.Call({"SET", "key", "1", "PX", "20"}) == "OK");
  Expect(listener, "", "*3\r\n" + Bulk("message") + Bulk(channel) + Bulk("expired"));
  CHECK(writer.Call({"GET", "key"}) == "(nil)");
}
