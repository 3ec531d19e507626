#include "tests/bench/load/link.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "discovery/static_seeds.h"

namespace load {

TlsContext MakeTlsContext() {
  TlsContext context(SSL_CTX_new(TLS_client_method()));
  SSL_CTX_set_read_ahead(context.get(), 1);
  SSL_CTX_set_mode(context.get(),
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  return context;
}

Link::~Link() {
  if (file_ >= 0) close(file_);
}

bool Link::Connect(const std::string& node, SSL_CTX* tls) {
  const auto endpoint = discovery::ParseEndpoint(node);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  if (!endpoint || inet_pton(AF_INET, endpoint->host.c_str(), &address.sin_addr) != 1) return false;
  address.sin_port = htons(endpoint->port);
  file_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (connect(file_, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) return false;
  const int on = 1;
  setsockopt(file_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (tls != nullptr) {
    tls_.reset(SSL_new(tls));
    if (SSL_set_fd(tls_.get(), file_) != 1 || SSL_connect(tls_.get()) != 1) return false;
  }
  return fcntl(file_, F_SETFL, O_NONBLOCK) == 0;
}

size_t Link::Send(std::string_view bytes) {
  const ssize_t sent = tls_ ? SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size()))
                            : send(file_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  return static_cast<size_t>(std::max<ssize_t>(sent, 0));
}

bool Link::Receive(std::string& bytes) {
  std::array<char, 64 << 10> buffer;
  if (!tls_) {
    const ssize_t size = recv(file_, buffer.data(), buffer.size(), 0);
    if (size > 0) bytes.append(buffer.data(), static_cast<size_t>(size));
    return size > 0 || (size < 0 && errno == EAGAIN);
  }
  do {
    const int size = SSL_read(tls_.get(), buffer.data(), buffer.size());
    if (size <= 0) return SSL_get_error(tls_.get(), size) == SSL_ERROR_WANT_READ;
    bytes.append(buffer.data(), static_cast<size_t>(size));
  } while (SSL_has_pending(tls_.get()) != 0);
  return true;
}

}  // namespace load
