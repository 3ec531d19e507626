// A connected stream of bytes, in plain or in TLS: its users do not see which. On its loop's
// thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/io/handle.h"
#include "server/io/tls_session.h"

namespace server {

class Socket {
 public:
  class User {
   public:
    virtual ~User() = default;
    // Any of these may destroy the socket.
    virtual void OnReceived(std::string_view bytes) = 0;
    // The other side sends no more (UV_EOF), or the connection is broken. Said once.
    virtual void OnEnded(int status) = 0;
    // Said before OnEnded, and destroys nothing. Strangers knock with anything: mostly it is no
    // event for the log of a quiet server.
    virtual void OnTlsFailed(const std::string& why);
  };

  // `session` null: plain.
  Socket(Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session, User& user);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // Reads into this buffer, which several sockets of a loop may share. False if that is impossible.
  bool Read(const uv_buf_t& buffer);
  // What has come with the same read as other bytes is still handed over.
  void StopReading();
  // Hands over bytes that were read off the stream in another way.
  void Take(std::string_view bytes);

  // As uv_try_write: how many bytes were taken, UV_EAGAIN if none can be now, or an error.
  int TryWrite(std::string_view bytes);
  // Sends the bytes from `begin` on, however long that takes; `done` gets libuv's status, and is
  // dropped with the socket. False if that is impossible.
  bool Write(std::string bytes, size_t begin, std::function<void(int status)> done);
  // What the other side has not acknowledged yet: it changes as long as that takes anything.
  size_t unsent_bytes() const;
  // As uv_shutdown: what was written leaves, and then nothing more.
  bool Shutdown();

  uv_stream_t* stream() const { return stream_.get(); }
  bool encrypted() const { return session_ != nullptr; }

 private:
  struct Sending;

  static void OnRead(uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer);
  void OnBytes(std::string_view bytes);
  void OnReady();
  bool SendOutput(bool later = false);
  void EncryptWaiting();
  bool Send(std::string bytes, size_t begin, std::function<void(int status)> done);

  Handle<uv_stream_t> stream_;
  std::unique_ptr<TlsSession> session_;
  User& user_;
  uv_buf_t buffer_{};
  std::shared_ptr<Socket*> self_;  // Null inside once this is gone: libuv's callbacks ask it.

  size_t encrypted_bytes_ = 0;  // With libuv.
  // Of Write: what is to be encrypted when the handshake is done, and when what was encrypted
  // before has left.
  std::string waiting_;
  size_t waiting_begin_ = 0;
  std::function<void(int status)> waiting_done_;
  bool ready_ = false;
};

}  // namespace server
