// Blocking commands, such as BLPOP.
#include <doctest/doctest.h>

#include <chrono>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

const std::vector<std::string> kTwoThreads = {"--appendonly", "no", "--save", "", "--threads", "2"};

bool Waiting(Client& client, int count) {
  return WaitFor([&] {
    return client.Call({"INFO", "clients"})
               .find("blocked_clients:" + std::to_string(count) + "\r\n") != std::string::npos;
  });
}

// Uses a raw socket, because hiredis would not send a blocking command until its reply is read.
struct Waiter {
  explicit Waiter(uint16_t port, const std::string& command) : raw(port) {
    raw.Send(command + "\r\n");
  }
  std::string Take(const std::string& expected) { return raw.Read(expected.size()); }
  integration::RawClient raw;
};

}  // namespace

TEST_CASE("blocking: who came first is served first, and each gets an element of its own") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());

  Waiter first(server.port(), "BLPOP nothing list 0");
  REQUIRE(Waiting(client, 1));
  Waiter second(server.port(), "BRPOP list 0");
  REQUIRE(Waiting(client, 2));
  CHECK(client.Call({"RPUSH", "list", "a", "b", "c"}) == "3");
  const std::string to_first = "*2\r\n$4\r\nlist\r\n$1\r\na\r\n";
  const std::string to_second = "*2\r\n$4\r\nlist\r\n$1\r\nc\r\n";
  CHECK(first.Take(to_first) == to_first);
  CHECK(second.Take(to_second) == to_second);
  CHECK(client.Call({"LRANGE", "list", "0", "-1"}) == "[b]");
}

TEST_CASE("blocking: an element is not given to a client that has left") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  {
    const Waiter gone(server.port(), "BLPOP list 0");
    REQUIRE(Waiting(client, 1));
  }
  REQUIRE(Waiting(client, 0));
  CHECK(client.Call({"RPUSH", "list", "a"}) == "1");
  CHECK(client.Call({"LLEN", "list"}) == "1");
}

TEST_CASE("blocking: time runs out, and what stands behind in the pipeline runs after that") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Waiter waiter(server.port(), "BLPOP list 0.05\r\nPING");
  const std::string expected = "*-1\r\n+PONG\r\n";
  CHECK(waiter.Take(expected) == expected);
}

TEST_CASE("blocking: CLIENT UNBLOCK ends it, as if time had run out or with an error") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  for (const bool with_error : {false, true}) {
    Waiter waiter(server.port(), "CLIENT ID\r\nBLPOP list 0");
    const std::string id_line = waiter.raw.ReadReply();
    REQUIRE(Waiting(client, 1));
    const std::string id = id_line.substr(1, id_line.find('\r') - 1);
    std::vector<std::string> unblock = {"CLIENT", "UNBLOCK", id};
    if (with_error) unblock.emplace_back("ERROR");
    CHECK(client.Call(unblock) == "1");
    const std::string expected =
        with_error ? "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n" : "*-1\r\n";
    CHECK(waiter.Take(expected) == expected);
    CHECK(client.Call({"CLIENT", "UNBLOCK", id}) == "0");
  }
}

TEST_CASE("blocking: a chain of moves is served in one go") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  Waiter last(server.port(), "BLPOP c 0");
  Waiter middle(server.port(), "BLMOVE b c LEFT RIGHT 0");
  Waiter begin(server.port(), "BLMOVE a b LEFT RIGHT 0");
  REQUIRE(Waiting(client, 3));
  CHECK(client.Call({"RPUSH", "a", "x"}) == "1");
  const std::string expected = "*2\r\n$1\r\nc\r\n$1\r\nx\r\n";
  CHECK(last.Take(expected) == expected);
  CHECK(client.Call({"DBSIZE"}) == "0");
}

TEST_CASE("blocking: within a transaction nothing waits") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  CHECK(client.Call({"MULTI"}) == "OK");
  CHECK(client.Call({"BLPOP", "list", "0"}) == "QUEUED");
  CHECK(client.Call({"EXEC"}) == "[(nil)]");
}

TEST_CASE("blocking: a client is served from the first of its keys that has data") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  Waiter popper(server.port(), "BLPOP a b 0");
  Waiter reader(server.port(), "XREAD BLOCK 0 STREAMS s t 0 0");
  REQUIRE(Waiting(client, 2));
  for (const std::vector<std::string>& command :
       std::vector<std::vector<std::string>>{{"MULTI"},
                                             {"RPUSH", "b", "x"},
                                             {"RPUSH", "a", "y"},
                                             {"XADD", "t", "1-1", "f", "v"},
                                             {"XADD", "s", "1-1", "f", "v"},
                                             {"EXEC"}}) {
    client.Call(command);
  }
  const std::string popped = "*2\r\n$1\r\na\r\n$1\r\ny\r\n";
  CHECK(popper.Take(popped) == popped);
  const std::string read =
      // A reader of streams gets all that it can, as since Redis 7.2.
      "*2\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"
      "*2\r\n$1\r\nt\r\n*1\r\n*2\r\n$3\r\n1-1\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n";
  CHECK(reader.Take(read) == read);
  CHECK(client.Call({"LRANGE", "b", "0", "-1"}) == "[x]");
}

TEST_CASE("blocking: WAIT can be ended as well") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  Waiter waiter(server.port(), "CLIENT SETNAME waiter\r\nWAIT 3 0\r\nPING");
  REQUIRE(Waiting(client, 1));
  const std::string list = client.Call({"CLIENT", "LIST"});
  const size_t line = list.rfind("id=", list.find("name=waiter"));
  const std::string id = list.substr(line + 3, list.find(' ', line) - line - 3);
  CHECK(client.Call({"CLIENT", "UNBLOCK", id, "ERROR"}) == "1");
  const std::string expected = "+OK\r\n-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n+PONG\r\n";
  CHECK(waiter.Take(expected) == expected);
}

TEST_CASE("blocking: who waits in a database that is swapped is served from what came with it") {
  const TemporaryFolder folder;
  ServerProcess server({.port = 0, .directory = folder.path(), .arguments = kTwoThreads});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  for (const std::string keys : {"a", "a b", "b a"}) {
    Waiter waiter(server.port(), "BLPOP " + keys + " 0");
    REQUIRE(Waiting(client, 1));
    CHECK(client.Call({"SELECT", "1"}) == "OK");
    CHECK(client.Call({"RPUSH", "a", "x"}) == "1");
    CHECK(client.Call({"SELECT", "0"}) == "OK");
    CHECK(client.Call({"MULTI"}) == "OK");
    client.Call({"SWAPDB", "0", "1"});
    client.Call({"RPUSH", "b", "y"});
    CHECK(client.Call({"EXEC"}) == "[OK, 1]");
    const std::string popped =
        keys.starts_with('a') ? "*2\r\n$1\r\na\r\n$1\r\nx\r\n" : "*2\r\n$1\r\nb\r\n$1\r\ny\r\n";
    CHECK(waiter.Take(popped) == popped);
    CHECK(client.Call({"FLUSHALL"}) == "OK");
  }
}
