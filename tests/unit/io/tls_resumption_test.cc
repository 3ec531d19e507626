// A resumed TLS session skips certificate checks, so resumption is part of access control.
#include <doctest/doctest.h>
#include <openssl/ssl.h>

#include <array>
#include <memory>
#include <string>

#include "server/platform/io/tls_context.h"
#include "tests/harness/tls/files.h"

namespace {

using server::TlsAuthClients;
using server::TlsContext;
using server::TlsSession;
using test_tls::Files;
using test_tls::Load;

// A client without a certificate that keeps its last session.
class Stranger {
 public:
  explicit Stranger(int version) : context_(SSL_CTX_new(TLS_client_method())) {
    SSL_CTX_set_min_proto_version(context_.get(), version);
    SSL_CTX_set_max_proto_version(context_.get(), version);
  }

  // Returns whether the server accepts the client. With `resumes`, it offers its last session.
  bool EntersBy(TlsSession& server, bool resumes) {
    const std::unique_ptr<SSL, Free> ssl(SSL_new(context_.get()));
    BIO* in = BIO_new(BIO_s_mem());
    BIO* out = BIO_new(BIO_s_mem());
    BIO_set_mem_eof_return(in, -1);
    SSL_set_bio(ssl.get(), in, out);
    SSL_set_connect_state(ssl.get());
    if (resumes) REQUIRE(SSL_set_session(ssl.get(), session_.get()) == 1);
    std::array<char, 100> buffer;
    for (int i = 0; i < 4; ++i) {
      (void)SSL_read(ssl.get(), buffer.data(), buffer.size());
      std::string bytes(BIO_ctrl_pending(out), '\0');
      if (!bytes.empty()) (void)BIO_read(out, bytes.data(), static_cast<int>(bytes.size()));
      server.Feed(bytes);
      size_t size = 0;
      if (server.Decrypt(buffer.data(), buffer.size(), size) == TlsSession::Outcome::kFailed) {
        return false;
      }
      const std::string reply = server.TakeOutput();
      (void)BIO_write(in, reply.data(), static_cast<int>(reply.size()));
    }
    resumed_ = SSL_session_reused(ssl.get()) == 1;
    session_.reset(SSL_get1_session(ssl.get()));
    // OpenSSL resumes only sessions that were shut down cleanly.
    SSL_set_shutdown(ssl.get(), SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    return server.ready();
  }
  bool resumed() const { return resumed_; }

 private:
  struct Free {
    void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
    void operator()(SSL* ssl) const { SSL_free(ssl); }
    void operator()(SSL_SESSION* session) const { SSL_SESSION_free(session); }
  };
  const std::unique_ptr<SSL_CTX, Free> context_;
  std::unique_ptr<SSL_SESSION, Free> session_;
  bool resumed_ = false;
};

constexpr int kVersions[] = {TLS1_2_VERSION, TLS1_3_VERSION};

}  // namespace

TEST_CASE("tls: a session that a client was given opens no link between nodes") {
  Files files;
  files.settings.tls_auth_clients = TlsAuthClients::kNo;
  for (const bool caches : {true, false}) {
    files.settings.tls_session_caching = caches;
    const auto context = Load(files.settings);
    for (const int version : kVersions) {
      CAPTURE(caches);
      CAPTURE(version);
      Stranger stranger(version);
      CHECK_FALSE(stranger.EntersBy(*context->AcceptPeer(), /*resumes=*/false));
      REQUIRE(stranger.EntersBy(*context->AcceptClient(), /*resumes=*/false));
      CHECK_FALSE(stranger.EntersBy(*context->AcceptPeer(), /*resumes=*/true));
      // Control: the session can be resumed where it was issued.
      REQUIRE(stranger.EntersBy(*context->AcceptClient(), /*resumes=*/true));
      CHECK(stranger.resumed());
    }
  }
}

TEST_CASE("tls: a session of laxer rules ends with them") {
  Files files;
  for (const TlsAuthClients before : {TlsAuthClients::kNo, TlsAuthClients::kOptional}) {
    files.settings.tls_auth_clients = before;
    const auto lax = Load(files.settings);
    files.settings.tls_auth_clients = TlsAuthClients::kYes;
    const auto strict = Load(files.settings);
    for (const int version : kVersions) {
      CAPTURE(version);
      Stranger stranger(version);
      REQUIRE(stranger.EntersBy(*lax->AcceptClient(), /*resumes=*/false));
      CHECK_FALSE(stranger.EntersBy(*strict->AcceptClient(), /*resumes=*/true));
      REQUIRE(stranger.EntersBy(*lax->AcceptClient(), /*resumes=*/true));
      CHECK(stranger.resumed());
    }
  }
}
