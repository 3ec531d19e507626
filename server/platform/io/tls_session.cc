#include "server/platform/io/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <cassert>
#include <climits>
#include <utility>

namespace server {
namespace {

int ModeOf(TlsSession::Verify verify) {
  switch (verify) {
    case TlsSession::Verify::kNo:
      return SSL_VERIFY_NONE;
    case TlsSession::Verify::kIfGiven:
      return SSL_VERIFY_PEER;
    case TlsSession::Verify::kRequired:
      break;
  }
  return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
}

// Clearing an empty queue takes many times as long as looking at it.
void ClearOldErrors() {
  if (ERR_peek_last_error() != 0) ERR_clear_error();
}

int Bounded(size_t size) { return static_cast<int>(std::min<size_t>(size, INT_MAX)); }

}  // namespace

// A record starts with a type from 20 to 23 and version 3.x.
bool LooksLikeTls(std::string_view first_bytes) {
  return first_bytes.size() >= 3 && first_bytes[0] >= 20 && first_bytes[0] <= 23 &&
         first_bytes[1] == 3 && first_bytes[2] <= 4;
}

void TlsSession::Free::operator()(ssl_st* ssl) const { SSL_free(ssl); }

TlsSession::TlsSession(ssl_ctx_st& context, Role role, Verify verify) : ssl_(SSL_new(&context)) {
  BIO* in = BIO_new(BIO_s_mem());
  BIO* out = BIO_new(BIO_s_mem());
  assert(ssl_ && in != nullptr && out != nullptr);  // Fails only when out of memory.
  BIO_set_mem_eof_return(in, -1);                   // An empty buffer is not the end of input.
  SSL_set_bio(ssl_.get(), in, out);
  SSL_set_verify(ssl_.get(), ModeOf(verify), nullptr);
  if (role == Role::kServer) {
    SSL_set_accept_state(ssl_.get());
    return;
  }
  SSL_set_connect_state(ssl_.get());
  (void)SSL_do_handshake(ssl_.get());  // Produces the ClientHello.
  ERR_clear_error();
}

TlsSession::~TlsSession() = default;

void TlsSession::Feed(std::string_view bytes) {
  if (!std::exchange(received_any_, true)) speaks_tls_ = bytes.size() < 3 || LooksLikeTls(bytes);
  (void)BIO_write(SSL_get_rbio(ssl_.get()), bytes.data(), Bounded(bytes.size()));
}

TlsSession::Outcome TlsSession::Decrypt(char* out, size_t capacity, size_t& size) {
  size = 0;
  // A read that finds nothing costs nearly as much as one that decrypts a short record.
  if (ready() && BIO_ctrl_pending(SSL_get_rbio(ssl_.get())) == 0 &&
      SSL_has_pending(ssl_.get()) == 0)
    return Outcome::kNeedMore;
  ClearOldErrors();
  const int result = SSL_read(ssl_.get(), out, Bounded(capacity));
  if (result > 0) {
    size = static_cast<size_t>(result);
    return Outcome::kBytes;
  }
  switch (SSL_get_error(ssl_.get(), result)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
      return Outcome::kNeedMore;
    case SSL_ERROR_ZERO_RETURN:
      return Outcome::kClosed;
    default:
      break;
  }
  error_ = Explain(ERR_peek_last_error());
  ERR_clear_error();
  return Outcome::kFailed;
}

// Describes an OpenSSL error and says which side caused it.
std::string TlsSession::Explain(unsigned long code) const {
  if (!speaks_tls_) return "it does not speak TLS";
  const char* text = ERR_reason_error_string(code);
  const std::string reason = text != nullptr ? text : "broken connection";
  if (ERR_GET_LIB(code) != ERR_LIB_SSL) return reason;
  if (ERR_GET_REASON(code) > SSL_AD_REASON_OFFSET) return "it refuses this side: " + reason;
  if (ERR_GET_REASON(code) != SSL_R_CERTIFICATE_VERIFY_FAILED) return reason;
  const long result = SSL_get_verify_result(ssl_.get());
  std::string why = X509_verify_cert_error_string(result);
  if (result == X509_V_ERR_INVALID_PURPOSE) {
    const char* missing = SSL_is_server(ssl_.get()) == 1 ? "clientAuth" : "serverAuth";
    why += std::string(": its extendedKeyUsage lacks ") + missing;
  }
  return "its certificate is refused here: " + why;
}

bool TlsSession::Encrypt(std::string_view bytes) {
  ClearOldErrors();
  while (!bytes.empty()) {
    const int written = SSL_write(ssl_.get(), bytes.data(), Bounded(bytes.size()));
    if (written <= 0) {
      ERR_clear_error();
      return false;  // A memory BIO never asks for a retry.
    }
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return true;
}

void TlsSession::SendCloseNotify() {
  (void)SSL_shutdown(ssl_.get());
  ERR_clear_error();
}

std::string TlsSession::TakeOutput() {
  BIO* out = SSL_get_wbio(ssl_.get());
  std::string bytes(BIO_ctrl_pending(out), '\0');
  if (!bytes.empty()) (void)BIO_read(out, bytes.data(), Bounded(bytes.size()));
  return bytes;
}

bool TlsSession::ready() const { return SSL_is_init_finished(ssl_.get()) == 1; }
std::string TlsSession::error() const { return error_; }

}  // namespace server
