// One TLS connection without its socket: bytes in, bytes out. This class and TlsContext wrap
// OpenSSL.
#pragma once

#include <memory>
#include <string>
#include <string_view>

struct ssl_ctx_st;
struct ssl_st;

namespace server {

// Whether the first bytes of a connection are a TLS record.
bool LooksLikeTls(std::string_view first_bytes);

class TlsSession {
 public:
  static constexpr size_t kRecordBytes = 16 << 10;  // The most that one record holds.

  enum class Role { kServer, kClient };
  enum class Verify { kNo, kIfGiven, kRequired };  // The other side's certificate.

  // `context` holds the certificate and the trusted authorities. The session keeps it alive.
  TlsSession(ssl_ctx_st& context, Role role, Verify verify);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Takes bytes from the socket. Then call Decrypt until it yields nothing, and TakeOutput.
  void Feed(std::string_view bytes);
  enum class Outcome { kBytes, kNeedMore, kClosed, kFailed };
  // Sets `size` to the number of bytes written to `out`.
  Outcome Decrypt(char* out, size_t capacity, size_t& size);
  // Requires ready(). Returns false if the connection has failed.
  bool Encrypt(std::string_view bytes);
  void SendCloseNotify();
  // Returns the next bytes to send.
  std::string TakeOutput();

  bool ready() const;         // The handshake is done.
  std::string error() const;  // Why it failed, for the log; "it" is the other side.

 private:
  struct Free {
    void operator()(ssl_st* ssl) const;
  };
  std::string Explain(unsigned long code) const;

  std::unique_ptr<ssl_st, Free> ssl_;
  bool received_any_ = false;  // Whether any bytes have been received.
  bool speaks_tls_ = true;
  std::string error_;
};

}  // namespace server
