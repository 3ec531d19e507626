#include "server/platform/io/stream.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "server/platform/io/address.h"

namespace server {
namespace {

// The family is AF_UNSPEC if `get` fails.
sockaddr_storage SocketAddress(const Stream& tcp, decltype(uv_tcp_getpeername) get) {
  sockaddr_storage address{};
  int size = sizeof address;
  get(reinterpret_cast<const uv_tcp_t*>(tcp.get()), reinterpret_cast<sockaddr*>(&address), &size);
  return address;
}

std::string HostAndPort(const sockaddr_storage& address) {
  if (address.ss_family == AF_UNSPEC) return {};
  char host[INET6_ADDRSTRLEN] = "";
  if (address.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(address);
    inet_ntop(AF_INET, &v4.sin_addr, host, sizeof host);
    return std::string(host) + ":" + std::to_string(ntohs(v4.sin_port));
  }
  const auto& v6 = reinterpret_cast<const sockaddr_in6&>(address);
  inet_ntop(AF_INET6, &v6.sin6_addr, host, sizeof host);
  return "[" + std::string(host) + "]:" + std::to_string(ntohs(v6.sin6_port));
}

}  // namespace

int FileDescriptorOf(const Stream& stream) {
  int descriptor = -1;
  uv_fileno(reinterpret_cast<const uv_handle_t*>(stream.get()), &descriptor);
  return descriptor;
}

void SendAndForget(const Stream& stream, std::string_view text) {
  const uv_buf_t buffer = BufferOf(text);
  (void)uv_try_write(stream.get(), &buffer, 1);
}

std::string PeerAddressOf(const Stream& tcp) {
  return HostAndPort(SocketAddress(tcp, uv_tcp_getpeername));
}

std::string LocalAddressOf(const Stream& tcp) {
  return HostAndPort(SocketAddress(tcp, uv_tcp_getsockname));
}

std::string PeerHostOf(const Stream& tcp) {
  const sockaddr_storage address = SocketAddress(tcp, uv_tcp_getpeername);
  if (address.ss_family == AF_UNSPEC) return {};
  return HostText(reinterpret_cast<const sockaddr*>(&address));
}

bool IsFromLoopback(const Stream& tcp) {
  const sockaddr_storage address = SocketAddress(tcp, uv_tcp_getpeername);
  if (address.ss_family == AF_INET) {
    return ntohl(reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr) >> 24 == 127;
  }
  const in6_addr& v6 = reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
  return IN6_IS_ADDR_LOOPBACK(&v6) || (IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == 127);
}

void SetNoDelay(const Stream& tcp) { uv_tcp_nodelay(reinterpret_cast<uv_tcp_t*>(tcp.get()), 1); }

}  // namespace server
