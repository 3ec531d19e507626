#include "tools/client/tls_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstring>

namespace client {
namespace {

constexpr size_t kTlsChunkBytes = 64 << 10;

std::string TlsReason() {
  const unsigned long code = ERR_peek_error();
  const char* reason =
      ERR_SYSTEM_ERROR(code) ? std::strerror(ERR_GET_REASON(code)) : ERR_reason_error_string(code);
  return reason != nullptr ? reason : "the connection was closed";
}

Status LoadCertificates(SSL_CTX* context, const TlsOptions& tls) {
  const auto refuse = [](const std::string& what) {
    return Fail(Code::kInvalid, "cannot load " + what + ": " + TlsReason());
  };
  if (tls.ca_file.empty() && tls.ca_directory.empty()) SSL_CTX_set_default_verify_paths(context);
  if (!tls.ca_file.empty() && SSL_CTX_load_verify_file(context, tls.ca_file.c_str()) != 1) {
    return refuse("the authorities in " + tls.ca_file);
  }
  if (!tls.ca_directory.empty() &&
      SSL_CTX_load_verify_dir(context, tls.ca_directory.c_str()) != 1) {
    return refuse("the authorities in " + tls.ca_directory);
  }
  if (tls.certificate_file.empty()) {
    if (tls.key_file.empty()) return {};
    return Fail(Code::kInvalid, "the key " + tls.key_file + " needs its certificate");
  }
  if (SSL_CTX_use_certificate_chain_file(context, tls.certificate_file.c_str()) != 1) {
    return refuse("the certificate " + tls.certificate_file);
  }
  // Even an empty password keeps OpenSSL from prompting on the terminal.
  SSL_CTX_set_default_passwd_cb_userdata(context, const_cast<char*>(tls.key_password.c_str()));
  const std::string& key = tls.key_file.empty() ? tls.certificate_file : tls.key_file;
  const int loaded = SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (loaded != 1) return refuse("the key " + key);
  return {};
}

}  // namespace

Result<std::unique_ptr<Socket>> Socket::Open(const Address& address, const TlsOptions& tls,
                                             int64_t timeout_ms) {
  std::unique_ptr<Socket> socket(new Socket(address.ToString()));
  Status status = socket->Dial(address, timeout_ms);
  if (status && tls.enabled) status = socket->StartTls(address.host, tls, timeout_ms);
  if (status) return socket;
  const Error& error = status.error();
  return Fail(error.code == Code::kInvalid ? Code::kInvalid : Code::kUnreachable, error.what);
}

Socket::~Socket() {
  SSL_free(ssl_);
  if (descriptor_ >= 0) close(descriptor_);
}

Status Socket::Dial(const Address& address, int64_t timeout_ms) {
  if (address.port == 0) {
    sockaddr_un local{};
    local.sun_family = AF_UNIX;
    if (address.host.size() >= sizeof(local.sun_path)) {
      return Fail(Code::kInvalid, "the path of the socket " + name_ + " is too long");
    }
    address.host.copy(local.sun_path, address.host.size());
    return DialOne(AF_UNIX, &local, sizeof(local), timeout_ms);
  }
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error =
      getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &found);
  if (error != 0) {
    return Fail(Code::kUnreachable, "cannot resolve " + address.host + ": " + gai_strerror(error));
  }
  Status status;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    status = DialOne(each->ai_family, each->ai_addr, each->ai_addrlen, timeout_ms);
    if (status) break;
  }
  freeaddrinfo(found);
  const int on = 1;
  if (status) setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return status;
}

Status Socket::DialOne(int family, const void* address, size_t size, int64_t timeout_ms) {
  if (descriptor_ >= 0) close(descriptor_);
  descriptor_ = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const bool connected =
      descriptor_ >= 0 && connect(descriptor_, static_cast<const sockaddr*>(address),
                                  static_cast<socklen_t>(size)) == 0;
  int error = connected ? 0 : errno;
  if (error == EINPROGRESS) {
    error = ETIMEDOUT;
    socklen_t error_size = sizeof(error);
    if (Wait(POLLOUT, timeout_ms))
      getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &error, &error_size);
  }
  if (error == 0) return {};
  return Fail(Code::kUnreachable, "cannot connect to " + name_ + ": " + std::strerror(error));
}

Status Socket::StartTls(const std::string& host, const TlsOptions& tls, int64_t timeout_ms) {
  ERR_clear_error();
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()),
                                                             SSL_CTX_free);
  if (!context) return Fail(Code::kInvalid, "cannot set up TLS: " + TlsReason());
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);
  if (Status loaded = LoadCertificates(context.get(), tls); !loaded) return loaded;
  ssl_ = SSL_new(context.get());
  if (ssl_ == nullptr) return Fail(Code::kInvalid, "cannot set up TLS: " + TlsReason());
  SSL_set_bio(ssl_, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_verify(ssl_, tls.verifies ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);

  std::string name = tls.host_name.empty() ? host : tls.host_name;
  ASN1_OCTET_STRING* const numeric = a2i_IPADDRESS(name.c_str());
  if (numeric == nullptr) {
    SSL_ctrl(ssl_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  }
  ASN1_OCTET_STRING_free(numeric);
  if (tls.checks_host_name && SSL_set1_host(ssl_, name.c_str()) != 1) {
    return Fail(Code::kInvalid, "a certificate cannot be checked for the name " + name);
  }
  while (true) {
    ERR_clear_error();
    const int result = SSL_connect(ssl_);
    if (result == 1) return FlushTls(timeout_ms);
    if (const long verdict = SSL_get_verify_result(ssl_); tls.verifies && verdict != X509_V_OK) {
      return Fail(Code::kInvalid, "the certificate of " + name_ +
                                      " is refused: " + X509_verify_cert_error_string(verdict));
    }
    if (Status status = ContinueTls(result, timeout_ms); !status) {
      return Fail(Code::kUnreachable, "the TLS handshake failed: " + status.error().what);
    }
  }
}

// Gives OpenSSL the input that it waits for, after a call that returned `result`.
Status Socket::ContinueTls(int result, int64_t timeout_ms) {
  if (SSL_get_error(ssl_, result) != SSL_ERROR_WANT_READ) {
    return Fail(Code::kLost, "TLS with " + name_ + " failed: " + TlsReason());
  }
  if (Status flushed = FlushTls(timeout_ms); !flushed) return flushed;
  char bytes[kTlsChunkBytes];
  const Result<size_t> size = ReceiveRaw(bytes, timeout_ms);
  if (!size) return std::unexpected(size.error());
  BIO_write(SSL_get_rbio(ssl_), bytes, static_cast<int>(*size));
  return {};
}

Status Socket::FlushTls(int64_t timeout_ms) {
  char bytes[kTlsChunkBytes];
  size_t size = 0;
  while (BIO_read_ex(SSL_get_wbio(ssl_), bytes, sizeof(bytes), &size) == 1) {
    if (Status sent = SendRaw({bytes, size}, timeout_ms); !sent) return sent;
  }
  return {};
}

Status Socket::Send(std::string_view bytes, int64_t timeout_ms) {
  if (ssl_ == nullptr) return SendRaw(bytes, timeout_ms);
  for (size_t size = 0; !bytes.empty(); bytes.remove_prefix(size)) {
    ERR_clear_error();
    if (SSL_write_ex(ssl_, bytes.data(), std::min(bytes.size(), kTlsChunkBytes), &size) != 1) {
      return Fail(Code::kLost, "TLS with " + name_ + " failed: " + TlsReason());
    }
    if (Status flushed = FlushTls(timeout_ms); !flushed) return flushed;
  }
  return {};
}

Result<size_t> Socket::Receive(std::span<char> buffer, int64_t timeout_ms) {
  if (ssl_ == nullptr) return ReceiveRaw(buffer, timeout_ms);
  while (true) {
    size_t size = 0;
    ERR_clear_error();
    if (SSL_read_ex(ssl_, buffer.data(), buffer.size(), &size) == 1) return size;
    if (Status status = ContinueTls(0, timeout_ms); !status) return std::unexpected(status.error());
  }
}

Status Socket::Wait(short events, int64_t timeout_ms) const {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point end = Clock::now() + std::chrono::milliseconds(timeout_ms);
  pollfd wanted{.fd = descriptor_, .events = events, .revents = 0};
  int ready = 0;
  do {
    const int64_t left_ms =
        std::chrono::ceil<std::chrono::milliseconds>(end - Clock::now()).count();
    ready = poll(&wanted, 1, static_cast<int>(std::clamp<int64_t>(left_ms, 0, INT_MAX)));
  } while (ready < 0 && errno == EINTR);
  if (ready > 0) return {};
  return Fail(Code::kTimeout,
              name_ + " has not answered for " + std::to_string(timeout_ms) + " ms");
}

Status Socket::SendRaw(std::string_view bytes, int64_t timeout_ms) {
  while (!bytes.empty()) {
    const ssize_t size = send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size >= 0) {
      bytes.remove_prefix(static_cast<size_t>(size));
    } else if (const int error = errno; error != EAGAIN && error != EINTR) {
      return Fail(Code::kLost, "lost the connection to " + name_ + ": " + std::strerror(error));
    } else if (Status ready = Wait(POLLOUT, timeout_ms); !ready) {
      return ready;
    }
  }
  return {};
}

Result<size_t> Socket::ReceiveRaw(std::span<char> buffer, int64_t timeout_ms) {
  while (true) {
    const ssize_t size = recv(descriptor_, buffer.data(), buffer.size(), 0);
    if (size > 0) return static_cast<size_t>(size);
    if (size == 0) return Fail(Code::kLost, name_ + " closed the connection");
    if (const int error = errno; error != EAGAIN && error != EINTR) {
      return Fail(Code::kLost, "lost the connection to " + name_ + ": " + std::strerror(error));
    }
    if (Status ready = Wait(POLLIN, timeout_ms); !ready) return std::unexpected(ready.error());
  }
}

}  // namespace client
