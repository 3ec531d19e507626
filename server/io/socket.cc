#include "server/io/socket.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <array>
#include <utility>

#include "server/logging/logging.h"

namespace server {
namespace {

constexpr size_t kRecordBytes = 16 << 10;         // The most that one TLS record holds.
constexpr size_t kEncryptAtOnceBytes = 64 << 10;  // Before it shows whether the socket takes it.
constexpr size_t kEncryptInOneGoBytes = 1 << 20;

}  // namespace

void Socket::User::OnTlsFailed(const std::string& why) { logging::Debug("TLS: {}", why); }

struct Socket::Sending {
  uv_write_t request{};
  std::string bytes;
  size_t size = 0;
  std::function<void(int status)> done;
  std::shared_ptr<Socket*> self;
};

Socket::Socket(Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session, User& user)
    : stream_(std::move(stream)),
      session_(std::move(session)),
      user_(user),
      self_(std::make_shared<Socket*>(this)) {
  stream_->data = this;
}

Socket::~Socket() {
  *self_ = nullptr;
  if (!session_ || !ready_ || encrypted_bytes_ != 0) return;
  session_->SayClosed();
  const std::string bytes = session_->TakeOutput();
  const uv_buf_t buffer = BufferOf(bytes);
  (void)uv_try_write(stream_.get(), &buffer, 1);
}

bool Socket::Read(const uv_buf_t& buffer) {
  buffer_ = buffer;
  if (session_ && !SendOutput()) return false;  // A client's first word.
  const auto allocate = [](uv_handle_t* handle, size_t, uv_buf_t* into) {
    *into = static_cast<Socket*>(handle->data)->buffer_;
  };
  return uv_read_start(stream_.get(), allocate, OnRead) == 0;
}

void Socket::StopReading() { uv_read_stop(stream_.get()); }

void Socket::OnRead(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer) {
  auto* socket = static_cast<Socket*>(stream->data);
  if (size == 0) return;
  if (size < 0) {
    uv_read_stop(stream);
    return socket->user_.OnEnded(static_cast<int>(size));
  }
  socket->Take({buffer->base, static_cast<size_t>(size)});
}

void Socket::Take(std::string_view bytes) { session_ ? OnBytes(bytes) : user_.OnReceived(bytes); }

void Socket::OnBytes(std::string_view bytes) {
  const auto self = self_;  // Whoever is told may destroy this.
  session_->Feed(bytes);
  std::array<char, kRecordBytes> plain;
  while (true) {
    size_t size = 0;
    const TlsSession::Outcome outcome = session_->Decrypt(plain.data(), plain.size(), size);
    if (!ready_ && session_->ready()) {
      OnReady();
      if (*self == nullptr) return;
    }
    switch (outcome) {
      case TlsSession::Outcome::kBytes:
        user_.OnReceived({plain.data(), size});
        if (*self == nullptr) return;
        break;
      case TlsSession::Outcome::kNeedMore:
        if (!SendOutput()) user_.OnEnded(UV_EPIPE);
        return;
      case TlsSession::Outcome::kClosed:
        uv_read_stop(stream_.get());
        return user_.OnEnded(UV_EOF);
      case TlsSession::Outcome::kFailed:
        (void)SendOutput();  // It says why.
        user_.OnTlsFailed(session_->error());
        uv_read_stop(stream_.get());
        return user_.OnEnded(UV_EPROTO);
    }
  }
}

void Socket::OnReady() {
  ready_ = true;
  if (SendOutput()) EncryptWaiting();
}

// False if the connection is broken, which reading will find as well.
bool Socket::SendOutput(bool later) {
  std::string bytes = session_->TakeOutput();
  if (bytes.empty()) return true;
  size_t sent = 0;
  if (encrypted_bytes_ == 0 && !later) {
    const uv_buf_t buffer = BufferOf(bytes);
    const int result = uv_try_write(stream_.get(), &buffer, 1);
    if (result < 0 && result != UV_EAGAIN) return false;
    if (result > 0) sent = static_cast<size_t>(result);
  }
  return sent == bytes.size() || Send(std::move(bytes), sent, /*done=*/nullptr);
}

int Socket::TryWrite(std::string_view bytes) {
  if (!session_) {
    const uv_buf_t buffer = BufferOf(bytes);
    return uv_try_write(stream_.get(), &buffer, 1);
  }
  bytes = bytes.substr(0, kEncryptInOneGoBytes);
  size_t taken = 0;
  while (ready_ && encrypted_bytes_ == 0 && taken < bytes.size()) {
    const std::string_view some = bytes.substr(taken, kEncryptAtOnceBytes);
    if (!session_->Encrypt(some) || !SendOutput()) return UV_EPIPE;
    taken += some.size();
  }
  return taken > 0 ? static_cast<int>(taken) : UV_EAGAIN;
}

bool Socket::Write(std::string bytes, size_t begin, std::function<void(int status)> done) {
  if (!session_) return Send(std::move(bytes), begin, std::move(done));
  waiting_ = std::move(bytes);
  waiting_begin_ = begin;
  waiting_done_ = std::move(done);
  EncryptWaiting();
  return true;
}

// A piece at a time: a large reply is not held twice.
void Socket::EncryptWaiting() {
  if (!waiting_done_) return;
  int status = 0;
  const size_t end = waiting_begin_ + kEncryptInOneGoBytes;
  while (status == 0 && waiting_begin_ < waiting_.size()) {
    const std::string_view rest = std::string_view(waiting_).substr(waiting_begin_);
    if (waiting_begin_ >= end) {
      // A client that reads as fast as this encrypts must not keep others waiting: the rest follows
      // when libuv reports this piece as sent, in the next event loop iteration.
      const std::string_view some = rest.substr(0, kEncryptAtOnceBytes);
      waiting_begin_ += some.size();
      if (session_->Encrypt(some) && SendOutput(/*later=*/true)) return;
      status = UV_EPIPE;
      break;
    }
    const int taken = TryWrite(rest);
    if (taken == UV_EAGAIN) return;
    if (taken < 0) status = taken;
    if (taken > 0) waiting_begin_ += static_cast<size_t>(taken);
  }
  if (status == 0 && encrypted_bytes_ != 0) return;
  std::string().swap(waiting_);  // An assignment would keep the memory of a large reply.
  waiting_begin_ = 0;
  std::exchange(waiting_done_, nullptr)(status);
}

bool Socket::Send(std::string bytes, size_t begin, std::function<void(int status)> done) {
  auto sending = std::make_unique<Sending>();
  sending->bytes = std::move(bytes);
  sending->size = sending->bytes.size() - begin;
  sending->done = std::move(done);
  sending->self = self_;
  sending->request.data = sending.get();
  const uv_buf_t buffer = BufferOf(std::string_view(sending->bytes).substr(begin));
  const int result =
      uv_write(&sending->request, stream_.get(), &buffer, 1, [](uv_write_t* request, int status) {
        const std::unique_ptr<Sending> own(static_cast<Sending*>(request->data));
        Socket* socket = *own->self;
        if (socket == nullptr) return;
        if (!socket->session_) return own->done(status);
        socket->encrypted_bytes_ -= own->size;
        if (status == 0) return socket->EncryptWaiting();
        if (socket->waiting_done_) std::exchange(socket->waiting_done_, nullptr)(status);
      });
  if (result != 0) return false;
  if (session_) encrypted_bytes_ += sending->size;
  sending.release();  // The callback takes it back: libuv calls it exactly once, also when the
                      // stream is closed.
  return true;
}

size_t Socket::unsent_bytes() const {
  uv_os_fd_t file = -1;
  int in_kernel = 0;
  if (uv_fileno(reinterpret_cast<const uv_handle_t*>(stream_.get()), &file) == 0) {
    (void)ioctl(file, SIOCOUTQ, &in_kernel);
  }
  return uv_stream_get_write_queue_size(stream_.get()) + (waiting_.size() - waiting_begin_) +
         static_cast<size_t>(in_kernel);
}

bool Socket::Shutdown() {
  if (session_ && ready_) {
    session_->SayClosed();
    if (!SendOutput()) return false;
  }
  auto request = std::make_unique<uv_shutdown_t>();
  const int result = uv_shutdown(request.get(), stream_.get(), [](uv_shutdown_t* done, int) {
    const std::unique_ptr<uv_shutdown_t> own(done);
  });
  if (result != 0) return false;
  request.release();
  return true;
}

}  // namespace server
