#include "server/platform/io/send_helpers.h"

#include <doctest/doctest.h>
#include <sys/socket.h>

#include <array>
#include <string>
#include <utility>

namespace server {
namespace {

struct HelpedPair : Socket::User {
  HelpedPair() {
    auto streams = MakeStreamPair(loop);
    REQUIRE(streams);
    socket = std::make_unique<Socket>(std::move(streams->first), nullptr, *this);
    other = std::move(streams->second);
  }
  void OnReceived(std::string_view /*bytes*/) override {}
  void OnEnded(Socket::End /*end*/) override {}

  std::string OtherReceives(size_t size) {
    constexpr uint64_t kLimitMs = 60'000;
    std::string all;
    std::array<char, 4096> piece{};
    for (const uint64_t began = loop.now_ms();
         all.size() < size && loop.now_ms() < began + kLimitMs;) {
      uv_run(loop.raw(), UV_RUN_NOWAIT);
      const ssize_t count = recv(FileDescriptorOf(other), &piece, sizeof piece, 0);
      if (count > 0) all.append(piece.data(), static_cast<size_t>(count));
    }
    return all;
  }

  EventLoop loop;
  Mailbox mailbox{loop, [] {}};
  SendHelpers helpers{mailbox, 2};
  std::unique_ptr<Socket> socket;
  Stream other;
};

TEST_CASE_FIXTURE(HelpedPair, "send helpers: neither a write nor a close overtakes a lent write") {
  REQUIRE(helpers.Send(*socket, "a"));
  CHECK(socket->TryWrite("b") == 1);
  REQUIRE(helpers.Send(*socket, "c"));
  socket.reset();
  helpers.Flush();
  CHECK(OtherReceives(3) == "abc");
}

TEST_CASE_FIXTURE(HelpedPair, "send helpers: the loop sends what a full socket has refused") {
  std::string sent;
  while (socket->TryWrite("x") == 1) sent += 'x';
  const std::shared_ptr<Socket::LentWrite> write = socket->Lend("rest");
  REQUIRE_FALSE(write->Run());
  write->SendRest();
  CHECK_FALSE(helpers.Send(*socket, "later"));
  CHECK(OtherReceives(sent.size() + 4) == sent + "rest");
  REQUIRE(helpers.Send(*socket, "later"));
  helpers.Flush();
  CHECK(OtherReceives(5) == "later");
}

}  // namespace
}  // namespace server
