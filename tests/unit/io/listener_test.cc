#include "server/platform/io/listener.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "tests/harness/skip.h"
#include "tests/unit/storage/temporary_directory.h"

namespace server {
namespace {

// A non-blocking socket on the loopback interface.
class LoopbackSocket {
 public:
  LoopbackSocket() = default;
  LoopbackSocket(const LoopbackSocket&) = delete;
  LoopbackSocket& operator=(const LoopbackSocket&) = delete;
  ~LoopbackSocket() { close(fd_); }

  // Returns a port that the kernel gives to no other test, and that a Listener can still bind.
  int ReservePort() {
    const int on = 1;
    socklen_t size = sizeof address_;
    REQUIRE(setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0);
    REQUIRE(bind(fd_, address(), size) == 0);
    REQUIRE(getsockname(fd_, address(), &size) == 0);
    return ntohs(address_.sin_port);
  }

  // The server's side of the handshake then stays incomplete until Send, or for 200 ms.
  void DelayLastAcknowledgement() const {
    const int on = 1;
    REQUIRE(setsockopt(fd_, IPPROTO_TCP, TCP_DEFER_ACCEPT, &on, sizeof on) == 0);
  }

  void Send() const { REQUIRE(send(fd_, "x", 1, MSG_NOSIGNAL) == 1); }

  void BeginConnecting(int port) {
    address_.sin_port = htons(static_cast<uint16_t>(port));
    REQUIRE((connect(fd_, address(), sizeof address_) == 0 || errno == EINPROGRESS));
  }

  // Waits for the end of the handshake, and returns the socket's errno value.
  int AwaitError() const {
    pollfd writable = {.fd = fd_, .events = POLLOUT, .revents = 0};
    REQUIRE(poll(&writable, 1, 60'000) == 1);
    int error = 0;
    socklen_t size = sizeof error;
    REQUIRE(getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) == 0);
    return error;
  }

 private:
  sockaddr* address() { return reinterpret_cast<sockaddr*>(&address_); }

  const int fd_ = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  sockaddr_in address_ = {
      .sin_family = AF_INET, .sin_port = 0, .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
};

void RunUntilClosed(EventLoop& loop, Listener& listener) {
  Timer deadline(loop, [&] { loop.Stop(); });
  deadline.After(60'000);
  loop.Run([&] {
    if (listener.Close()) loop.Stop();
    return true;
  });
  REQUIRE(listener.Close());
}

bool CanBindToInterfaceIndex() {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int none = 0;
  const bool can = setsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &none, sizeof none) == 0;
  close(fd);
  return can;
}

TEST_CASE("listener: while it closes, handshakes complete and new clients are refused") {
  if (!CanBindToInterfaceIndex())
    return tests::ReportSkip("there is no SO_BINDTOIFINDEX, as under QEMU");
  EventLoop loop;
  LoopbackSocket reservation;
  const int port = reservation.ReservePort();
  std::vector<Stream> accepted;
  std::vector<std::unique_ptr<Listener>> listeners;
  std::string error;
  REQUIRE(Listener::Bind(
      loop, {"127.0.0.1"}, {.number = port},
      [&](Stream stream) { accepted.push_back(std::move(stream)); }, listeners, error));
  Listener& listener = *listeners.front();
  REQUIRE(listener.Listen(/*backlog=*/8, error));

  LoopbackSocket early;
  early.DelayLastAcknowledgement();
  early.BeginConnecting(port);
  REQUIRE(early.AwaitError() == 0);
  CHECK_FALSE(listener.Close());
  early.Send();
  LoopbackSocket late;
  late.BeginConnecting(port);
  CHECK(late.AwaitError() == ECONNREFUSED);

  RunUntilClosed(loop, listener);
  CHECK(accepted.size() == 1);
  CHECK(early.AwaitError() == 0);
  listener.AcceptPending();  // A busy script may call it at any time.
  CHECK(accepted.size() == 1);
}

TEST_CASE("listener: a Unix socket loses its path first, and does not listen once it is closed") {
  EventLoop loop;
  const TemporaryDirectory folder;
  const std::string path = folder.path() + "/socket";
  std::string error;
  const auto listener = Listener::BindPath(
      loop, path, /*permissions=*/0, [](Stream) {}, error);
  REQUIRE(listener != nullptr);
  REQUIRE(std::filesystem::exists(path));

  CHECK_FALSE(listener->Close());
  CHECK_FALSE(std::filesystem::exists(path));
  RunUntilClosed(loop, *listener);
  // A node that is stopped while it loads its data may reach Listen afterwards.
  CHECK(listener->Listen(/*backlog=*/8, error));
  CHECK(listener->Close());
}

}  // namespace
}  // namespace server
