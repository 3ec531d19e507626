// GET sends a large value straight from the keyspace where it can. Clients must not notice that.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

namespace {

struct LargeValues {
  LargeValues() { REQUIRE(server.WaitReady()); }

  std::string Call(const std::vector<std::string>& command) const {
    return integration::Client(server.port()).Call(command);
  }
  // Sets the key "large", and returns the reply to its GET.
  std::string Store(size_t size) const {
    std::string value(size, ' ');
    for (size_t i = 0; i < size; ++i) value[i] = static_cast<char>('a' + i % 23);
    REQUIRE(Call({"SET", "large", value}) == "OK");
    return "$" + std::to_string(size) + "\r\n" + value + "\r\n";
  }

  integration::TemporaryFolder folder;
  integration::ServerProcess server{
      {.directory = folder.path(), .arguments = {"--threads", "1", "--save", ""}}};
};

// Unlike a CHECK of two strings, it does not print megabytes.
bool ReadsExactly(integration::RawClient& client, const std::string& expected) {
  return client.Read(expected.size()) == expected;
}

}  // namespace

TEST_CASE_FIXTURE(LargeValues, "sessions: a large reply keeps its value while the key changes") {
  // More than the buffers of both sockets take.
  const std::string reply = Store(12 << 20);
  integration::RawClient slow(server.port());
  REQUIRE(slow.Send("GET large\r\n"));
  REQUIRE(integration::WaitFor([&] {
    return Call({"CLIENT", "LIST"}).find("cmd=get") != std::string::npos;
  }));
  // This reply is behind one that waits for the socket.
  REQUIRE(slow.Send("GET large\r\nSET done 1\r\n"));
  REQUIRE(integration::WaitFor([&] { return Call({"EXISTS", "done"}) == "1"; }));

  CHECK(Call({"SET", "large", std::string(12 << 20, '-')}) == "OK");
  CHECK(Call({"FLUSHALL"}) == "OK");
  CHECK(ReadsExactly(slow, reply + reply + "+OK\r\n"));
}

TEST_CASE_FIXTURE(LargeValues, "sessions: large replies keep their order among other replies") {
  for (const size_t size : {size_t{64} << 10, size_t{256} << 10}) {
    CAPTURE(size);
    const std::string reply = Store(size);
    integration::RawClient client(server.port());
    const auto answers = [&client](const std::string& commands, const std::string& replies) {
      return client.Send(commands) && ReadsExactly(client, replies);
    };
    CHECK(answers("GET large\r\n", reply));
    CHECK(answers("PING\r\nGET large\r\nPING\r\nGET large\r\n",
                  "+PONG\r\n" + reply + "+PONG\r\n" + reply));
    CHECK(answers("SET other 1\r\nGET large\r\n", "+OK\r\n" + reply));
    CHECK(answers("MULTI\r\nGET large\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n" + reply));
    CHECK(answers("EVAL \"return redis.call('get', KEYS[1])\" 1 large\r\n", reply));
    CHECK(client.Send("CLIENT REPLY OFF\r\nGET large\r\n"));
    CHECK(answers("CLIENT REPLY ON\r\n", "+OK\r\n"));
    CHECK(answers("GET large\r\nSETRANGE large 0 -\r\nDEL large\r\n",
                  reply + ":" + std::to_string(size) + "\r\n:1\r\n"));
  }
}

TEST_CASE_FIXTURE(LargeValues, "sessions: a large reply counts for the output buffer limit") {
  (void)Store(64 << 10);
  REQUIRE(Call({"CONFIG", "SET", "client-output-buffer-limit", "normal 50kb 0 0"}) == "OK");
  integration::RawClient client(server.port());
  REQUIRE(client.Send("GET large\r\n"));
  CHECK(client.ReadToEnd().empty());
  CHECK(client.closed());
}
