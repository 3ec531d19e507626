#include "server/platform/io/socket.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cassert>
#include <cstddef>
#include <utility>

#include "server/platform/io/receive_buffer.h"
#include "server/platform/io/socket_batch.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr size_t kEncryptAtOnceBytes = 64 << 10;  // Encrypted per write attempt.
constexpr size_t kEncryptInOneGoBytes = 1 << 20;
constexpr int kReadsInOneGo = 32;             // As in libuv.
constexpr size_t kPacketBytesMax = 64 << 10;  // Before the network card cuts it into segments.

// The C library's tcp_info may end before the window, which Linux reports from 5.4 on.
struct TcpFacts {
  std::array<char, offsetof(tcp_info, tcpi_advmss)> before;
  uint32_t segment_bytes_max;  // That the other side may send.
  std::array<char, 140> between;
  uint32_t window_bytes;  // Of the other side.
};
static_assert(offsetof(TcpFacts, window_bytes) == 228);

TcpFacts ReadTcpFacts(int descriptor) {
  TcpFacts facts{};
  socklen_t size = sizeof facts;
  (void)getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &facts, &size);
  return facts;
}

std::optional<size_t> SentBytesOf(ssize_t result) {
  if (result >= 0) return static_cast<size_t>(result);
  if (errno == EAGAIN || errno == ENOBUFS || errno == EINTR) return 0;
  return std::nullopt;
}

}  // namespace

void Socket::User::OnTlsFailed(const std::string& why) { logging::Debug("TLS: {}", why); }

struct Socket::Sending {
  uv_write_t request{};
  std::string bytes;
  size_t size = 0;
  OnWritten done;
  std::shared_ptr<Socket*> self;
};

Socket::Socket(Stream stream, std::unique_ptr<TlsSession> session, User& user)
    : stream_(std::move(stream)),
      session_(std::move(session)),
      user_(&user),
      self_(std::make_shared<Socket*>(this)) {
  stream_->data = this;
}

Socket::~Socket() {
  *self_ = nullptr;
  if (batch_ != nullptr) batch_->Forget(*this);
  if (!session_ || !ready_ || encrypted_bytes_ != 0 || draining_) return;
  session_->SendCloseNotify();
  (void)TryWriteRaw(session_->TakeOutput());
}

bool Socket::Read(std::span<char> buffer, SocketBatch* batch) {
  batch_ = batch;
  ReplaceBuffer(buffer);
  if (session_ && !SendOutput()) return false;  // Sends the ClientHello.
  const auto allocate = [](uv_handle_t* handle, size_t, uv_buf_t* into) {
    // Without a buffer, libuv reads nothing and reports the readable socket with UV_ENOBUFS.
    const auto* socket = static_cast<Socket*>(handle->data);
    *into = socket->batch_ != nullptr ? uv_buf_t{} : socket->buffer_;
  };
  reading_ = paused_ || uv_read_start(stream_.get(), allocate, OnRead) == 0;
  return reading_;
}

void Socket::StopReading() {
  reading_ = false;
  uv_read_stop(stream_.get());
}

void Socket::ReceiveNow(std::span<char> buffer) {
  setups_ = nullptr;  // The queue stands still without the event loop.
  if (paused_) return ContinueHandshake();
  // The batch may hold earlier bytes, if the caller runs during its delivery to another socket.
  if (batch_ != nullptr && !batch_->Undelivered(*this).empty()) {
    const std::string_view earlier = batch_->Undelivered(*this);
    batch_->Forget(*this);
    return Deliver(earlier);
  }
  const ssize_t size = recv(file_descriptor(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (size > 0) Deliver({buffer.data(), static_cast<size_t>(size)});
}

bool Socket::HasUnreadInput() const {
  if (batch_ != nullptr && !batch_->Undelivered(*this).empty()) return true;
  char byte = 0;
  return recv(file_descriptor(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

void Socket::OnRead(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer) {
  auto* socket = static_cast<Socket*>(stream->data);
  if (socket->batch_ != nullptr && size == UV_ENOBUFS) return socket->batch_->OnReadable(*socket);
  if (size != 0) socket->OnResult(size == UV_EOF ? 0 : size, buffer->base);
}

void Socket::ReceiveAvailable() {
  for (int reads = 0; reads < kReadsInOneGo && reading_ && !paused_; ++reads) {
    const ssize_t size = recv(descriptor_, buffer_.base, buffer_.len, MSG_DONTWAIT);
    if (size != static_cast<ssize_t>(buffer_.len))
      return OnResult(size < 0 ? -errno : size, buffer_.base);
    const auto self = self_;  // A callback may destroy this socket.
    OnResult(size, buffer_.base);
    if (*self == nullptr) return;
  }
}

// `result` is a size, 0 at the end of the input, or a negated errno value.
void Socket::OnResult(ssize_t result, const char* bytes) {
  if (result > 0) {
    const auto size = static_cast<size_t>(result);
    receives_much_ = size >= SocketBatch::kBufferBytes;
    return Deliver({bytes, size});
  }
  if (result == -EAGAIN || result == -EINTR || !reading_) return;
  StopReading();
  user_->OnEnded(result == 0 ? End::kEndOfInput : End::kBroken);
}

void Socket::Deliver(std::string_view bytes) {
  if (draining_) return;
  if (!session_) return user_->OnReceived(bytes);
  session_->Feed(bytes);
  setups_ != nullptr ? QueueHandshake() : Decrypt();
}

void Socket::QueueHandshake() {
  if (paused_) return;
  if (setups_->HasTime(setup_kind_)) return setups_->Run(setup_kind_, [this] { Decrypt(); });
  paused_ = true;
  uv_read_stop(stream_.get());
  setups_->Run(setup_kind_, [self = self_] {
    if (*self != nullptr) (*self)->ContinueHandshake();
  });
}

void Socket::ContinueHandshake() {
  if (!std::exchange(paused_, false)) return;
  if (reading_ && !Read({buffer_.base, buffer_.len}, batch_)) return user_->OnEnded(End::kBroken);
  Decrypt();
}

void Socket::Decrypt() {
  const auto self = self_;  // A callback may destroy this socket.
  std::array<char, TlsSession::kRecordBytes> plain;
  while (!draining_) {
    size_t size = 0;
    const TlsSession::Outcome outcome = session_->Decrypt(plain.data(), plain.size(), size);
    if (!ready_ && session_->ready()) {
      OnReady();
      if (*self == nullptr) return;
    }
    switch (outcome) {
      case TlsSession::Outcome::kBytes:
        user_->OnReceived({plain.data(), size});
        if (*self == nullptr) return;
        break;
      case TlsSession::Outcome::kNeedMore:
        if (!SendOutput()) user_->OnEnded(End::kBroken);
        return;
      case TlsSession::Outcome::kClosed:
        StopReading();
        return user_->OnEnded(End::kEndOfInput);
      case TlsSession::Outcome::kFailed:
        (void)SendOutput();  // Sends the TLS alert.
        user_->OnTlsFailed(session_->error());
        StopReading();
        return user_->OnEnded(End::kBroken);
    }
  }
}

void Socket::OnReady() {
  ready_ = true;
  setups_ = nullptr;
  if (SendOutput()) EncryptWaiting();
}

// Returns false if the connection is broken. Reading detects that too.
bool Socket::SendOutput(bool later) {
  std::string bytes = session_->TakeOutput();
  if (bytes.empty()) return true;
  size_t sent = 0;
  if (encrypted_bytes_ == 0 && !later) {
    const std::optional<size_t> taken = TryWriteRaw(bytes);
    if (!taken) return false;
    sent = *taken;
  }
  return sent == bytes.size() || Send(std::move(bytes), sent, /*done=*/nullptr);
}

std::optional<size_t> Socket::TryWriteEncrypted(std::string_view bytes) {
  bytes = bytes.substr(0, kEncryptInOneGoBytes);
  size_t taken = 0;
  while (ready_ && encrypted_bytes_ == 0 && taken < bytes.size()) {
    std::string_view some = bytes.substr(taken, kEncryptAtOnceBytes);
    if (some.size() > piece_bytes_) some = some.substr(0, NextPieceBytes());
    if (!session_->Encrypt(some) || !SendOutput()) return std::nullopt;
    taken += some.size();
  }
  return taken;
}

// Returns nothing if the bytes must take the usual way. Otherwise the result must be sent next.
std::string Socket::EncryptForBatch(std::string_view bytes) {
  const bool may_encrypt =
      ready_ && encrypted_bytes_ == 0 && bytes.size() <= TlsSession::kRecordBytes;
  return may_encrypt && session_->Encrypt(bytes) ? session_->TakeOutput() : std::string();
}

bool Socket::MayLend() const {
  if (!reading_ || HasQueuedOutput()) return false;
  return !session_ || (ready_ && encrypted_bytes_ == 0 && !waiting_done_);
}

Socket::Loan Socket::Lend() {
  StopReading();
  return {descriptor_, session_.get(), buffer_.len};
}

// After an error the bytes are dropped. The next read or write detects the broken connection.
void Socket::TakeBack(std::string_view unsent) {
  if (!unsent.empty()) (void)Send(std::string(unsent), 0, [](bool) {});
}

// uv_try_write would use write(), which takes a detour through the kernel's file layer.
std::optional<size_t> Socket::TryWriteRaw(std::string_view bytes) {
  if (stream_->write_queue_size != 0) return 0;
  if (bytes.size() > piece_bytes_) [[unlikely]]
    return TryWriteInPieces(bytes);
  return SentBytesOf(send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
}

// The kernel checks TCP_NOTSENT_LOWAT only when it begins a packet. MSG_EOR ends the packet.
std::optional<size_t> Socket::TryWriteInPieces(std::string_view bytes) {
  size_t taken = 0;
  while (taken < bytes.size()) {
    const std::string_view piece = bytes.substr(taken, NextPieceBytes());
    const std::optional<size_t> sent =
        SentBytesOf(send(descriptor_, piece.data(), piece.size(), MSG_NOSIGNAL | MSG_EOR));
    if (!sent) return std::nullopt;
    taken += *sent;
    if (*sent < piece.size()) break;
  }
  return taken;
}

// What fits the other side's window leaves at once, so a fast reader gets large pieces.
size_t Socket::NextPieceBytes() const {
  const size_t window = ReadTcpFacts(descriptor_).window_bytes;
  return piece_bytes_ + window - std::min(window, unsent_bytes());
}

std::optional<size_t> Socket::TryWrite(base::Rope& bytes) {
  if (bytes.is_flat()) return TryWrite(bytes.own());
  return session_ ? TryWriteEncrypted(bytes.Copy()) : TryWriteParts(bytes.Pieces());
}

size_t Socket::TryWriteParts(std::span<const std::string_view> parts) {
  if (session_ || stream_->write_queue_size != 0) return 0;
  std::array<iovec, 64> vectors;
  msghdr message{};
  message.msg_iov = vectors.data();
  const bool is_piece = piece_bytes_ != kPieceBytesMax;
  size_t left = is_piece ? NextPieceBytes() : SIZE_MAX;
  for (const std::string_view part : parts.first(std::min(parts.size(), vectors.size()))) {
    const size_t size = std::min(part.size(), left);
    vectors[message.msg_iovlen++] = {const_cast<char*>(part.data()), size};
    left -= size;
  }
  const int flags = MSG_NOSIGNAL | (is_piece ? MSG_EOR : 0);
  return SentBytesOf(sendmsg(descriptor_, &message, flags)).value_or(0);
}

bool Socket::WriteAndWait(std::string_view bytes, OnWritten done) {
  if (!session_ || !ready_) return Write(std::string(bytes), 0, std::move(done));
  if (!session_->Encrypt(bytes) || !SendOutput(/*later=*/true)) return false;
  waiting_done_ = std::move(done);
  return true;
}

bool Socket::Write(std::string bytes, size_t begin, OnWritten done) {
  if (!session_) return Send(std::move(bytes), begin, std::move(done));
  waiting_ = std::move(bytes);
  waiting_begin_ = begin;
  waiting_done_ = std::move(done);
  EncryptWaiting();
  return true;
}

// Encrypts in chunks, so that a large reply is not held in memory twice.
void Socket::EncryptWaiting() {
  if (!waiting_done_) return;
  bool ok = true;
  const size_t end = waiting_begin_ + kEncryptInOneGoBytes;
  while (ok && waiting_begin_ < waiting_.size()) {
    const std::string_view rest = std::string_view(waiting_).substr(waiting_begin_);
    if (waiting_begin_ >= end) {
      // A client that reads as fast as this encrypts must not keep others waiting: the rest follows
      // when libuv reports this piece as sent, in the next event loop iteration.
      const std::string_view some = rest.substr(0, kEncryptAtOnceBytes);
      waiting_begin_ += some.size();
      if (session_->Encrypt(some) && SendOutput(/*later=*/true)) return;
      ok = false;
      break;
    }
    const std::optional<size_t> taken = TryWriteEncrypted(rest);
    ok = taken.has_value();
    if (ok && *taken == 0) return;
    waiting_begin_ += taken.value_or(0);
  }
  if (ok && encrypted_bytes_ != 0) return;
  std::string().swap(waiting_);  // An assignment would keep the memory of a large reply.
  waiting_begin_ = 0;
  std::exchange(waiting_done_, nullptr)(ok);
}

bool Socket::Send(std::string bytes, size_t begin, OnWritten done) {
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
        if (socket == nullptr || socket->draining_) return;
        if (!socket->session_) return own->done(status == 0);
        socket->encrypted_bytes_ -= own->size;
        if (status == 0) return socket->EncryptWaiting();
        if (socket->waiting_done_) std::exchange(socket->waiting_done_, nullptr)(false);
      });
  if (result != 0) return false;
  if (session_) encrypted_bytes_ += sending->size;
  // The callback frees it. libuv calls it exactly once, even if the stream is closed.
  sending.release();
  return true;
}

size_t Socket::unsent_bytes() const {
  int in_kernel = 0;
  (void)ioctl(file_descriptor(), SIOCOUTQ, &in_kernel);
  return uv_stream_get_write_queue_size(stream_.get()) + (waiting_.size() - waiting_begin_) +
         static_cast<size_t>(in_kernel);
}

void Socket::LimitUnsent(size_t bytes) {
  piece_bytes_ = bytes != 0 && bytes < kPacketBytesMax ? bytes : kPieceBytesMax;
  const auto value = static_cast<int>(bytes);
  (void)setsockopt(descriptor_, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &value, sizeof value);
}

void Socket::LimitUnread(size_t bytes) const {
  if (bytes == 0) return (void)TuneReceiveBuffer(descriptor_);
  // A sender that has seen a large window sends whole packets. With space for less than two of its
  // segments, as of loopback, it would wait for its timer. Only a crowd keeps its small first
  // window.
  const size_t for_packets =
      std::max(kPacketBytesMax, 2 * size_t{ReadTcpFacts(descriptor_).segment_bytes_max});
  const size_t before = ReceiveBufferOf(descriptor_);
  const size_t size = std::max(bytes, std::min(std::max(before, 2 * bytes), for_packets));
  FixReceiveBuffer(descriptor_, size);
  if (before >= std::min(size, for_packets)) return;
  const auto window = static_cast<int>(size);  // It would not follow a fixed buffer.
  (void)setsockopt(descriptor_, IPPROTO_TCP, TCP_WINDOW_CLAMP, &window, sizeof window);
}

bool Socket::Shutdown() {
  if (session_ && ready_) {
    session_->SendCloseNotify();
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

bool Socket::Drain(User& user, std::span<char> buffer) {
  if (session_ && !ready_) return false;
  draining_ = true;
  user_ = &user;
  StopReading();
  // If reading fails, the input has ended already. The output may still arrive.
  (void)Read(buffer, batch_);
  return Shutdown();
}

}  // namespace server
