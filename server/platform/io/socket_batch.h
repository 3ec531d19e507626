// Receives from many sockets with one system call, and sends to many with another, using io_uring.
//
// The event loop still finds the readable sockets. Operations never wait in the kernel: each call
// returns with all its results, so closing a socket has nothing to cancel. The batch must outlive
// its sockets. Use it only on its loop's thread.
//
// Without pipelining, a request's own system calls to receive and to send would be most of its
// cost.
#pragma once

#include <array>
#include <cstddef>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/platform/io/event_loop.h"

struct io_uring;

namespace server {

class Socket;

class SocketBatch {
 public:
  static constexpr size_t kSocketsMax = 32;  // For each system call.
  // Not a power of two, so that the beginnings of the buffers do not share a set of the CPU cache.
  static constexpr size_t kBufferBytes = 8000;

  // Fails if io_uring is forbidden, or older than Linux 5.19.
  static std::expected<std::unique_ptr<SocketBatch>, std::string> Open(EventLoop& loop);
  ~SocketBatch();
  SocketBatch(const SocketBatch&) = delete;
  SocketBatch& operator=(const SocketBatch&) = delete;

  // False after the kernel has refused a batch. The sockets then make their own system calls.
  bool active() const { return ring_ != nullptr; }

  // Attempts to send `bytes`, which must stay valid until FinishSending. Socket::User::OnBatchSent
  // reports what has left. The caller writes the rest as usual, and so learns of errors.
  void Send(Socket& socket, std::string_view bytes);
  void FinishSending();

 private:
  friend class Socket;

  struct RingCloser {
    void operator()(io_uring* ring) const;
  };
  using Ring = std::unique_ptr<io_uring, RingCloser>;
  using Results = std::array<std::optional<int>, kSocketsMax>;  // Sizes, or negated errno values.

  struct Sending {
    Socket* socket;
    std::string_view bytes;
    std::string encrypted = {};  // With TLS, it is sent instead.
  };

  SocketBatch(EventLoop& loop, Ring ring);

  // For Socket.
  void OnReadable(Socket& socket);
  void Forget(const Socket& socket);
  // The bytes that were received for the socket and not yet delivered.
  std::string_view Undelivered(const Socket& socket) const;

  void Receive();
  void Submit(unsigned count, Results& results);
  char* BufferAt(size_t index) const { return buffers_.get() + index * kBufferBytes; }

  Ring ring_;
  Handle<uv_check_t> after_poll_;
  const std::unique_ptr<char[]> buffers_;
  std::vector<Socket*> readable_;  // Null once delivered or destroyed.
  Results received_;               // For readable_, during Receive.
  std::vector<Sending> sending_;
};

}  // namespace server
