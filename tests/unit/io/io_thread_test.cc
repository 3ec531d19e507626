#include "server/platform/io/io_thread.h"

#include <doctest/doctest.h>
#include <sys/socket.h>

#include <array>
#include <deque>
#include <string>
#include <utility>

#include "base/little_endian.h"
#include "tests/unit/io/stream_pair.h"

namespace server {
namespace {

using Kind = IoBlock::Kind;

// A socket that is lent at once, and the other end of its connection.
struct LentPair : Socket::User {
  LentPair() {
    auto streams = MakeStreamPair(loop);
    REQUIRE(streams);
    socket = std::make_unique<Socket>(std::move(streams->first), nullptr, *this);
    other = std::move(streams->second);
    REQUIRE(socket->Read(loop.read_buffer()));
    REQUIRE(socket->MayLend());
    REQUIRE(thread.Start());
    std::string loan;
    base::PutInteger(socket->Lend(), loan);
    Send(Kind::kLend, loan);
  }
  void OnReceived(std::string_view bytes) override { input += bytes; }
  void OnEnded(Socket::End /*end*/) override {}

  void Send(Kind kind, std::string_view bytes = {}) {
    thread.port().Add(/*connection=*/1, kind, bytes);
    thread.port().Flush();
  }
  void OnBlock(std::unique_ptr<IoBlock> block) {
    for (const IoBlock::Part& part : block->parts) {
      if (part.kind == Kind::kInput) input += block->BytesOf(part);
      if (part.end) has_ended = true;
      if (part.kind == Kind::kStopped) Send(Kind::kRecall);
      if (part.kind != Kind::kReturned) continue;
      is_back = true;
      socket->TakeBack(block->BytesOf(part));
      REQUIRE(socket->Read(loop.read_buffer()));
    }
    kept.push_back(std::move(block));
    if (!keeps_blocks) ReleaseBlocks();
  }
  void ReleaseBlocks() {
    for (; !kept.empty(); kept.pop_front()) thread.port().Release(std::move(kept.front()));
    thread.port().Flush();
  }
  void OtherSends(std::string_view bytes) const {
    REQUIRE(
        std::cmp_equal(send(FileDescriptorOf(other), bytes.data(), bytes.size(), 0), bytes.size()));
  }
  bool Until(const std::function<bool()>& done, uint64_t limit_ms = 60'000) {
    std::array<char, 4096> piece{};
    for (const uint64_t began = loop.now_ms(); !done() && loop.now_ms() < began + limit_ms;) {
      uv_run(loop.raw(), UV_RUN_NOWAIT);
      const ssize_t size = other_reads ? recv(FileDescriptorOf(other), &piece, sizeof piece, 0) : 0;
      if (size > 0) output.append(piece.data(), static_cast<size_t>(size));
    }
    return done();
  }

  EventLoop loop;
  Mailbox mailbox{loop, [] {}};
  std::unique_ptr<Socket> socket;
  Stream other;
  IoThread thread{mailbox, std::bind_front(&LentPair::OnBlock, this), [](auto, auto&) {}};
  std::deque<std::unique_ptr<IoBlock>> kept;
  std::string input;
  std::string output;
  bool other_reads = true;
  bool keeps_blocks = false;
  bool is_back = false;
  bool has_ended = false;
};

TEST_CASE_FIXTURE(LentPair, "I/O thread: bytes keep their order through a recall") {
  OtherSends("a");
  REQUIRE(Until([&] { return input == "a"; }));
  Send(Kind::kOutput, "1");
  OtherSends("b");
  Send(Kind::kRecall);
  REQUIRE(Until([&] { return is_back; }));
  OtherSends("c");
  CHECK(socket->TryWrite("2") == 1);
  CHECK(Until([&] { return input == "abc" && output == "12"; }));
}

TEST_CASE_FIXTURE(LentPair, "I/O thread: the loop sends what a full socket has refused") {
  other_reads = false;
  std::string sent;
  for (char letter = 'a'; letter <= 'p'; ++letter) {
    sent.append(50'000, letter);
    Send(Kind::kOutput, std::string(50'000, letter));
  }
  REQUIRE(Until([&] { return is_back; }));
  CHECK_FALSE(socket->MayLend());
  other_reads = true;
  CHECK(Until([&] { return output == sent; }));
}

TEST_CASE_FIXTURE(LentPair, "I/O thread: the loop learns of the input's end after the input") {
  OtherSends("last");
  shutdown(FileDescriptorOf(other), SHUT_WR);
  REQUIRE(Until([&] { return has_ended; }));
  CHECK(input == "last");
}

TEST_CASE_FIXTURE(LentPair, "I/O thread: it returns a client that sends much without a reply") {
  for (size_t sent = 30'000; sent <= 150'000; sent += 30'000) {
    OtherSends(std::string(30'000, 'x'));
    REQUIRE(Until([&] { return input.size() == sent; }));
  }
  CHECK(is_back);
}

TEST_CASE_FIXTURE(LentPair, "I/O thread: it stops reading while the loop is behind") {
  constexpr size_t kRequestBytes = 30'000;
  keeps_blocks = true;
  size_t sent = 0;
  const auto has_all = [&] { return input.size() == sent; };
  const auto request = [&] {
    const size_t replies = output.size();
    Send(Kind::kOutput, "+");
    REQUIRE(Until([&] { return output.size() > replies; }));
    OtherSends(std::string(kRequestBytes, 'x'));
    sent += kRequestBytes;
  };
  while (sent < (1 << 20)) {
    request();
    REQUIRE(Until(has_all));
  }
  request();
  CHECK_FALSE(Until(has_all, /*limit_ms=*/100));
  ReleaseBlocks();
  CHECK(Until(has_all));
  CHECK_FALSE(is_back);
}

}  // namespace
}  // namespace server
