// A connected byte stream that hides whether it uses TLS. Use it only on its loop's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/rope.h"
#include "server/platform/io/stream.h"
#include "server/platform/io/tls_session.h"

namespace server {

class SocketBatch;

class Socket {
 public:
  enum class End { kEndOfInput, kBroken };
  using OnWritten = std::function<void(bool ok)>;

  class User {
   public:
    virtual ~User() = default;
    // OnReceived and OnEnded may destroy the socket.
    virtual void OnReceived(std::string_view bytes) = 0;
    // Called once.
    virtual void OnEnded(End end) = 0;
    // Called before OnEnded, and must not destroy the socket. Port scanners cause most failures, so
    // the default logs at debug level.
    virtual void OnTlsFailed(const std::string& why);
    // Only after SocketBatch::Send. It must not destroy any socket.
    virtual void OnBatchSent(size_t /*size*/) {}
  };

  // What another thread needs in order to serve the socket.
  struct Loan {
    int descriptor = -1;
    TlsSession* session = nullptr;
    size_t read_bytes = 0;  // The most that one read may take.
  };

  // `session` is null for a plain connection.
  Socket(Stream stream, std::unique_ptr<TlsSession> session, User& user);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // For an accepted connection: the steps of a TLS handshake wait for their share of the loop.
  void PaceHandshake(EventLoop& loop, SetupKind kind) {
    if (session_) setups_ = &loop.setups();
    setup_kind_ = kind;
  }
  // Starts reading into `buffer`, which the sockets of a loop may share. Returns false on failure.
  // With a `batch`, which must always be the same, small inputs are received through it.
  bool Read(std::span<char> buffer, SocketBatch* batch = nullptr);
  void ReplaceBuffer(std::span<char> buffer) { buffer_ = BufferOf({buffer.data(), buffer.size()}); }
  // Bytes that have already been read are still delivered.
  void StopReading();
  // Reads once without the event loop and delivers the bytes. Only the loop reports a disconnect.
  void ReceiveNow(std::span<char> buffer);
  bool HasUnreadInput() const;

  // Returns how many bytes the socket accepted at once, or nullopt if the connection is broken.
  std::optional<size_t> TryWrite(std::string_view bytes) {
    return session_ ? TryWriteEncrypted(bytes) : TryWriteRaw(bytes);
  }
  // Whether it reads, and has nothing to finish.
  bool MayLend() const;
  // Stops reading. Until TakeBack, only the socket's limits may be set, and it must not be
  // destroyed.
  Loan Lend();
  void TakeBack(std::string_view unsent);              // As these bytes go on the wire.
  size_t piece_bytes() const { return piece_bytes_; }  // The most that one write may take.
  // Whether it has accepted bytes that the kernel has not. Destroying the socket would drop them.
  bool HasQueuedOutput() const { return stream_->write_queue_size != 0; }
  // Whether it has accepted bytes that the other side has not acknowledged.
  bool HasUnsentOutput() const { return HasQueuedOutput() || unsent_bytes() != 0; }
  std::optional<size_t> TryWrite(base::Rope& bytes);
  // The same for several parts, in one system call. Takes nothing with TLS or after an error.
  size_t TryWriteParts(std::span<const std::string_view> parts);
  // Sends the bytes from `begin` on, without a timeout. `done` is not called after the socket is
  // destroyed. Returns false if the write cannot start.
  bool Write(std::string bytes, size_t begin, OnWritten done);
  // The same for a few bytes, to wait until the socket takes more. It never calls `done` at once.
  bool WriteAndWait(std::string_view bytes, OnWritten done);
  // Counts the unacknowledged bytes. The result changes as long as the other side reads.
  size_t unsent_bytes() const;
  // Bounds what the kernel holds beyond the bytes in flight. 0 restores the default. For TCP only,
  // like the next. Write may exceed the bound by 64 KiB.
  void LimitUnsent(size_t bytes);
  // Bounds what the kernel holds until it is read, as far as TCP still works well.
  void LimitUnread(size_t bytes) const;
  // Closes the sending direction after the pending writes.
  bool Shutdown();
  // Shuts down, and discards all further input. Only `user` is called from now on, and only with
  // OnEnded. Returns false if there is nothing to wait for.
  bool Drain(User& user, std::span<char> buffer);

  int file_descriptor() const { return descriptor_; }
  bool encrypted() const { return session_ != nullptr; }

 private:
  friend class SocketBatch;
  struct Sending;

  static void OnRead(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer);
  void ReceiveAvailable();
  void OnResult(ssize_t result, const char* bytes);
  std::optional<size_t> TryWriteRaw(std::string_view bytes);
  std::optional<size_t> TryWriteInPieces(std::string_view bytes);
  size_t NextPieceBytes() const;
  std::optional<size_t> TryWriteEncrypted(std::string_view bytes);
  std::string EncryptForBatch(std::string_view bytes);
  void Deliver(std::string_view bytes);
  void QueueHandshake();
  void ContinueHandshake();
  void Decrypt();
  void OnReady();
  bool SendOutput(bool later = false);
  void EncryptWaiting();
  bool Send(std::string bytes, size_t begin, OnWritten done);

  Stream stream_;
  const int descriptor_ = FileDescriptorOf(stream_);
  std::unique_ptr<TlsSession> session_;
  User* user_;
  uv_buf_t buffer_{};
  SocketBatch* batch_ = nullptr;
  // A longer write is cut into pieces; see LimitUnsent. A result of io_uring has 32 bits.
  static constexpr size_t kPieceBytesMax = size_t{1} << 30;
  size_t piece_bytes_ = kPieceBytesMax;
  bool reading_ = false;
  bool receives_much_ = false;     // The last input would have filled a buffer of the batch.
  std::shared_ptr<Socket*> self_;  // Holds null after destruction, for late callbacks.

  size_t encrypted_bytes_ = 0;  // Queued in libuv.
  // Plaintext from Write. It waits for the handshake and for earlier ciphertext to be sent.
  std::string waiting_;
  size_t waiting_begin_ = 0;
  OnWritten waiting_done_;
  SetupQueue* setups_ = nullptr;  // Null after the handshake.
  SetupKind setup_kind_ = SetupKind::kClientHandshake;
  bool paused_ =
      false;  // A step of the handshake is queued, and further input stays in the kernel.
  bool ready_ = false;
  bool draining_ = false;
};

}  // namespace server
