#include "server/platform/io/socket_batch.h"

#include <doctest/doctest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "server/platform/io/socket.h"
#include "tests/harness/skip.h"
#include "tests/unit/io/stream_pair.h"

namespace server {
namespace {

// A socket that reads through the batch, and the other end of its connection.
struct BatchedPair final : Socket::User {
  BatchedPair(EventLoop& loop, SocketBatch& batch) {
    auto streams = MakeStreamPair(loop);
    REQUIRE(streams);
    socket = std::make_unique<Socket>(std::move(streams->first), nullptr, *this);
    other = std::move(streams->second);
    REQUIRE(socket->Read(loop.read_buffer(), &batch));
  }

  void OnReceived(std::string_view bytes) override {
    received += bytes;
    if (on_received) on_received();
  }
  void OnEnded(Socket::End end) override { ends.push_back(end); }
  void OnBatchSent(size_t size) override { sent += size; }

  void OtherSends(std::string_view bytes) const {
    REQUIRE(send(FileDescriptorOf(other), bytes.data(), bytes.size(), 0) == std::ssize(bytes));
  }
  std::string OtherReceives() const {
    std::string all;
    std::array<char, 4096> piece{};
    for (ssize_t size = 0; (size = recv(FileDescriptorOf(other), &piece, sizeof piece, 0)) > 0;)
      all.append(piece.data(), static_cast<size_t>(size));
    return all;
  }

  std::unique_ptr<Socket> socket;
  Stream other;
  std::function<void()> on_received;
  std::string received;
  std::vector<Socket::End> ends;
  size_t sent = 0;
};

struct BatchFixture {
  // Returns false if the test has to be skipped.
  bool Connect(size_t count) {
    auto opened = SocketBatch::Open(loop);
    if (!opened) {
      tests::ReportSkip("no io_uring: " + opened.error());
      return false;
    }
    batch = std::move(*opened);
    while (pairs.size() < count) pairs.push_back(std::make_unique<BatchedPair>(loop, *batch));
    Iterate();  // From now on epoll reports the sockets in the order in which they get input.
    return true;
  }
  void Iterate() { uv_run(loop.raw(), UV_RUN_NOWAIT); }

  EventLoop loop;
  std::unique_ptr<SocketBatch> batch;
  std::vector<std::unique_ptr<BatchedPair>> pairs;
};

// Runs `work` on a thread for which a system call fails, as it does in a container.
void WithoutSystemCall(uint32_t number, const std::function<void()>& work) {
  std::thread([&] {
    std::array<sock_filter, 4> rules = {{{BPF_LD | BPF_W | BPF_ABS, 0, 0, 0},
                                         {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, number},
                                         {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EPERM},
                                         {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}}};
    const sock_fprog program{rules.size(), rules.data()};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0)
      return tests::ReportSkip("no seccomp");
    work();
  }).join();
}

std::string BytesOfSocket(size_t index, size_t size) {
  std::string bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(index + i % 251);
  return bytes;
}

TEST_CASE_FIXTURE(BatchFixture, "socket batch: each socket gets its own bytes, then one end") {
  if (!Connect(2 * SocketBatch::kSocketsMax + 1)) return;
  constexpr size_t kFull = SocketBatch::kBufferBytes;
  constexpr std::array<size_t, 6> kSizes = {1, 100, kFull - 1, kFull, kFull + 1, 100'000};
  const auto bytes_of = [&](size_t i) { return BytesOfSocket(i, kSizes[i % kSizes.size()]); };
  for (size_t i = 0; i < pairs.size(); ++i) {
    pairs[i]->OtherSends(bytes_of(i));
    pairs[i]->other.reset();
  }
  for (int i = 0; i < 5; ++i) Iterate();
  for (size_t i = 0; i < pairs.size(); ++i) {
    CAPTURE(i);
    CHECK((pairs[i]->received == bytes_of(i)));
    CHECK((pairs[i]->ends == std::vector{Socket::End::kEndOfInput}));
  }
  CHECK(batch->active());
}

TEST_CASE_FIXTURE(BatchFixture, "socket batch: small inputs need no system call of their own") {
  if (!Connect(2)) return;
  for (const auto& pair : pairs) pair->OtherSends("PING");
  WithoutSystemCall(SYS_recvfrom, [&] {
    Iterate();
    for (const auto& pair : pairs) CHECK(pair->received == "PING");
  });
}

TEST_CASE_FIXTURE(BatchFixture, "socket batch: a reset is no orderly end") {
  if (!Connect(2)) return;
  for (const auto& pair : pairs) {
    REQUIRE(pair->socket->TryWrite("unread") == size_t{6});
    pair->other.reset();
  }
  Iterate();
  for (const auto& pair : pairs) CHECK((pair->ends == std::vector{Socket::End::kBroken}));
}

TEST_CASE_FIXTURE(BatchFixture, "socket batch: a delivery may use a socket whose bytes wait") {
  if (!Connect(2)) return;
  BatchedPair& later = *pairs[1];
  std::string expected;
  std::array<char, 100> buffer{};
  SUBCASE("destroyed") {
    pairs[0]->on_received = [&] { later.socket.reset(); };
  }
  SUBCASE("read without the loop, as during a script") {
    expected = "first second";
    pairs[0]->on_received = [&] {
      CHECK(later.socket->HasUnreadInput());
      later.OtherSends(" second");
      later.socket->ReceiveNow(buffer);
      later.socket->ReceiveNow(buffer);
      CHECK(later.received == expected);
      CHECK_FALSE(later.socket->HasUnreadInput());
    };
  }
  SUBCASE("stopped") {
    expected = "first";
    pairs[0]->on_received = [&] {
      later.socket->StopReading();
      later.OtherSends(" second");
    };
  }
  for (const auto& pair : pairs) pair->OtherSends("first");
  Iterate();
  Iterate();
  CHECK(pairs[0]->received == "first");
  CHECK(later.received == expected);
}

TEST_CASE_FIXTURE(BatchFixture, "socket batch: a send reports exactly what has left") {
  if (!Connect(SocketBatch::kSocketsMax + 4)) return;
  const std::string bytes = BytesOfSocket(0, 8 << 20);
  const std::string_view some = std::string_view(bytes).substr(0, 100);
  pairs[1]->other.reset();
  batch->Send(*pairs[0]->socket, bytes);  // More than a socket takes.
  batch->Send(*pairs[0]->socket, bytes);  // A socket that is listed twice sends once.
  for (size_t i = 1; i < pairs.size(); ++i) batch->Send(*pairs[i]->socket, some);
  batch->FinishSending();

  const size_t taken = pairs[0]->sent;
  CHECK(taken > 0);
  CHECK(taken < bytes.size());
  CHECK(pairs[1]->sent == 0);
  CHECK_FALSE(pairs[1]->socket->TryWrite(some));
  for (size_t i = 2; i < pairs.size(); ++i) {
    CHECK(pairs[i]->sent == some.size());
    CHECK((pairs[i]->OtherReceives() == some));
  }

  // The full socket neither blocks the batch nor sends later.
  batch->Send(*pairs[0]->socket, some);
  batch->Send(*pairs[2]->socket, some);
  batch->FinishSending();
  CHECK(pairs[0]->sent == taken);
  CHECK((pairs[0]->OtherReceives() == bytes.substr(0, taken)));
  Iterate();
  CHECK(pairs[0]->OtherReceives().empty());
}

TEST_CASE_FIXTURE(BatchFixture, "socket batch: it does not open where io_uring is forbidden") {
  for (const uint32_t number : {SYS_io_uring_setup, SYS_io_uring_enter})
    WithoutSystemCall(number, [&] { CHECK_FALSE(SocketBatch::Open(loop)); });
}

TEST_CASE_FIXTURE(BatchFixture, "socket batch: nothing is lost if the kernel refuses a batch") {
  if (!Connect(3)) return;
  for (const auto& pair : pairs) pair->OtherSends("PING");
  WithoutSystemCall(SYS_io_uring_enter, [&] {
    Iterate();
    CHECK_FALSE(batch->active());
    for (const auto& pair : pairs) batch->Send(*pair->socket, "PONG");
    batch->FinishSending();
    for (const auto& pair : pairs) {
      CHECK(pair->received == "PING");
      CHECK(pair->sent == 0);
    }
  });
}

}  // namespace
}  // namespace server
