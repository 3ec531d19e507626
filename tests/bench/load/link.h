// A load generator's connection, plain or with TLS. Only connecting blocks.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <string_view>

namespace load {

struct TlsFree {
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
  void operator()(SSL* session) const { SSL_free(session); }
};
using TlsContext = std::unique_ptr<SSL_CTX, TlsFree>;

TlsContext MakeTlsContext();

class Link {
 public:
  Link() = default;
  ~Link();
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  // `node` is "host:port". `tls` is null for a plain connection.
  bool Connect(const std::string& node, SSL_CTX* tls);
  // Returns how many bytes were taken. The next call must begin with the others.
  size_t Send(std::string_view bytes);
  // Appends what has arrived. Returns false if the connection is lost.
  bool Receive(std::string& bytes);

  int file() const { return file_; }

 private:
  int file_ = -1;
  std::unique_ptr<SSL, TlsFree> tls_;
};

}  // namespace load
