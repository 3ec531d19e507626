// One TLS connection without its socket: bytes in, bytes out. What OpenSSL does is behind this and
// tls_context.h.
#pragma once

#include <memory>
#include <string>
#include <string_view>

struct ssl_ctx_st;
struct ssl_st;

namespace server {

// Whether a connection that begins so speaks TLS.
bool LooksLikeTls(std::string_view first_bytes);

class TlsSession {
 public:
  enum class Role { kServer, kClient };
  enum class Verify { kNo, kIfGiven, kRequired };  // The other side's certificate.

  // `context` has the certificate, and whom to trust. The session keeps it.
  TlsSession(ssl_ctx_st& context, Role role, Verify verify);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // What came from the socket; then Decrypt until it yields nothing, and TakeOutput.
  void Feed(std::string_view bytes);
  enum class Outcome { kBytes, kNeedMore, kClosed, kFailed };
  // `size` is set to how much of `out`, of `capacity` bytes, is filled.
  Outcome Decrypt(char* out, size_t capacity, size_t& size);
  // Once ready(). False: the connection has failed.
  bool Encrypt(std::string_view bytes);
  void SayClosed();
  // What is to be sent, in order.
  std::string TakeOutput();

  bool ready() const;         // The handshake is done.
  std::string error() const;  // Why it failed, for the log; "it" is the other side.

 private:
  struct Free {
    void operator()(ssl_st* ssl) const;
  };
  std::string Explain(unsigned long code) const;

  std::unique_ptr<ssl_st, Free> ssl_;
  bool heard_ = false;  // Anything from the other side.
  bool speaks_tls_ = true;
  std::string error_;
};

}  // namespace server
