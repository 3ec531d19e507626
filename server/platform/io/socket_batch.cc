#include "server/platform/io/socket_batch.h"

#include <liburing.h>
#include <sys/socket.h>

#include <algorithm>
#include <cassert>
#include <cerrno>
#include <cstring>
#include <utility>

#include "server/platform/io/socket.h"
#include "server/platform/logging/logging.h"

namespace server {

void SocketBatch::RingCloser::operator()(io_uring* ring) const {
  io_uring_queue_exit(ring);
  delete ring;
}

std::expected<std::unique_ptr<SocketBatch>, std::string> SocketBatch::Open(EventLoop& loop) {
  auto raw = std::make_unique<io_uring>();
  int result = io_uring_queue_init(kSocketsMax, raw.get(),
                                   IORING_SETUP_SUBMIT_ALL | IORING_SETUP_COOP_TASKRUN);
  if (result < 0) return std::unexpected(std::strerror(-result));
  Ring ring(raw.release());

  // A filter may allow the creation of a ring and forbid its use.
  io_uring_prep_nop(io_uring_get_sqe(ring.get()));
  result = io_uring_submit_and_wait(ring.get(), 1);
  if (result < 0) return std::unexpected(std::strerror(-result));
  io_uring_cq_advance(ring.get(), 1);
  return std::unique_ptr<SocketBatch>(new SocketBatch(loop, std::move(ring)));
}

SocketBatch::SocketBatch(EventLoop& loop, Ring ring)
    : ring_(std::move(ring)),
      after_poll_(MakeHandle<uv_check_t>(
          [&loop](uv_check_t* raw) { return uv_check_init(loop.raw(), raw); }, this)),
      buffers_(std::make_unique_for_overwrite<char[]>(kSocketsMax * kBufferBytes)) {
  uv_check_start(after_poll_.get(),
                 [](uv_check_t* handle) { static_cast<SocketBatch*>(handle->data)->Receive(); });
}

SocketBatch::~SocketBatch() = default;

void SocketBatch::OnReadable(Socket& socket) {
  // libuv polls again if it gets very many events, and then reports a socket twice.
  if (std::ranges::find(readable_, &socket) != readable_.end()) return;
  readable_.push_back(&socket);
  if (readable_.size() == kSocketsMax) Receive();
}

void SocketBatch::Forget(const Socket& socket) {
  std::ranges::replace(readable_, &socket, nullptr);
}

std::string_view SocketBatch::Undelivered(const Socket& socket) const {
  const auto found = std::ranges::find(readable_, &socket);
  if (found == readable_.end()) return {};
  const auto index = static_cast<size_t>(found - readable_.begin());
  return {BufferAt(index), static_cast<size_t>(std::max(received_[index].value_or(0), 0))};
}

// Delivers in the order in which the sockets became readable.
void SocketBatch::Receive() {
  if (readable_.empty()) return;
  unsigned count = 0;
  for (size_t i = 0; i < readable_.size() && readable_.size() > 1 && ring_; ++i) {
    const Socket* socket = readable_[i];
    if (socket == nullptr || !socket->reading_ || socket->receives_much_) continue;
    io_uring_sqe* operation = io_uring_get_sqe(ring_.get());
    io_uring_prep_recv(operation, socket->file_descriptor(), BufferAt(i), kBufferBytes,
                       MSG_DONTWAIT);
    io_uring_sqe_set_data64(operation, i);
    ++count;
  }
  if (count > 0) Submit(count, received_);

  for (size_t i = 0; i < readable_.size(); ++i) {
    const std::optional<int> result = std::exchange(received_[i], std::nullopt);
    Socket* socket = std::exchange(readable_[i], nullptr);
    if (socket == nullptr) continue;
    result ? socket->OnResult(*result, BufferAt(i)) : socket->ReceiveAvailable();
  }
  readable_.clear();
}

void SocketBatch::Send(Socket& socket, std::string_view bytes) {
  if (!ring_ || socket.HasQueuedOutput() || bytes.size() > socket.piece_bytes_) return;
  if (std::ranges::find(sending_, &socket, &Sending::socket) != sending_.end()) return;
  std::string encrypted = socket.encrypted() ? socket.EncryptForBatch(bytes) : std::string();
  if (socket.encrypted() && encrypted.empty()) return;
  sending_.push_back({&socket, bytes, std::move(encrypted)});
  if (sending_.size() == kSocketsMax) FinishSending();
}

void SocketBatch::FinishSending() {
  // For one socket, the caller's own system call is cheaper.
  if (sending_.empty() || (sending_.size() == 1 && sending_[0].encrypted.empty()))
    return sending_.clear();
  for (size_t i = 0; i < sending_.size(); ++i) {
    const auto& [socket, plain, encrypted] = sending_[i];
    const std::string_view bytes = encrypted.empty() ? plain : std::string_view(encrypted);
    io_uring_sqe* operation = io_uring_get_sqe(ring_.get());
    io_uring_prep_send(operation, socket->file_descriptor(), bytes.data(), bytes.size(),
                       MSG_DONTWAIT | MSG_NOSIGNAL);
    io_uring_sqe_set_data64(operation, i);
  }
  Results sent;
  Submit(static_cast<unsigned>(sending_.size()), sent);
  for (size_t i = 0; i < sending_.size(); ++i) {
    auto& [socket, plain, encrypted] = sending_[i];
    const auto size = static_cast<size_t>(std::max(sent[i].value_or(0), 0));
    const size_t taken = encrypted.empty() ? size : plain.size();
    // Encrypted bytes cannot be taken back. Reading detects a broken connection.
    if (size < encrypted.size()) (void)socket->Send(std::move(encrypted), size, /*done=*/nullptr);
    if (taken > 0) socket->user_->OnBatchSent(taken);
  }
  sending_.clear();
}

// Runs the `count` prepared operations. One that the kernel did not take gets no result.
void SocketBatch::Submit(unsigned count, Results& results) {
  const int submitted = io_uring_submit(ring_.get());
  for (int i = 0; i < submitted; ++i) {
    io_uring_cqe* completion = nullptr;
    int error = 0;
    do {
      error = io_uring_wait_cqe(ring_.get(), &completion);
    } while (error == -EINTR);
    assert(error == 0);  // MSG_DONTWAIT completes each operation during its submission.
    results[io_uring_cqe_get_data64(completion)] = completion->res;
    io_uring_cqe_seen(ring_.get(), completion);
  }
  if (submitted == static_cast<int>(count)) return;
  // The remaining operations cannot be withdrawn, and their buffers will not stay valid.
  ring_.reset();
  logging::Warn("io_uring refused a batch, this thread continues without it: {}",
                std::strerror(submitted < 0 ? -submitted : ENOMEM));
}

}  // namespace server
