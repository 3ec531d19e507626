// The C library's calls on sockets, which the server makes beside libuv.
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cassert>
#include <cerrno>
#include <cstring>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/tcp_socket.h"
#include "tests/simulation/machine/wrap.h"
#include "tests/simulation/uncounted.h"

namespace sim {
namespace {

TcpSocket& SocketAt(int file) { return Process::current()->Get<TcpSocket>(file); }

int FailWith(int error) {
  errno = error;
  return -1;
}

ssize_t SizeOrErrno(ssize_t result) {
  return result >= 0 ? result : FailWith(static_cast<int>(-result));
}

}  // namespace

WRAP(socket, int, (int family, int type, int protocol), (family, type, protocol)) {
  if (family != AF_INET) return FailWith(EAFNOSUPPORT);
  const Machine& machine = Machine::current();
  return Process::current()->Open(machine.world().network.NewSocket(machine.seat()));
}

WRAP(socketpair, int, (int family, int type, int protocol, int* ends),
     (family, type, protocol, ends)) {
  for (const int end : {0, 1}) ends[end] = socket(AF_INET, type, protocol);
  for (const int end : {0, 1}) SocketAt(ends[end]).PairWith(SocketAt(ends[1 - end]));
  return 0;
}

WRAP(bind, int, (int file, const sockaddr_in* address, socklen_t size), (file, address, size)) {
  SocketAt(file).Bind(ntohs(address->sin_port));
  return 0;
}

WRAP(accept4, int, (int file, sockaddr* address, socklen_t* size, int flags),
     (file, address, size, flags)) {
  const std::shared_ptr<TcpSocket> accepted = SocketAt(file).Accept();
  return accepted ? Process::current()->Open(accepted) : FailWith(EAGAIN);
}

WRAP(send, ssize_t, (int file, const char* bytes, size_t size, int flags),
     (file, bytes, size, flags)) {
  return SizeOrErrno(SocketAt(file).Send({bytes, size}));
}

WRAP(sendmsg, ssize_t, (int file, const msghdr* message, int flags), (file, message, flags)) {
  const Uncounted uncounted;
  std::string bytes;
  for (const iovec& part : std::span(message->msg_iov, message->msg_iovlen))
    bytes.append(static_cast<const char*>(part.iov_base), part.iov_len);
  return SizeOrErrno(SocketAt(file).Send(bytes));
}

WRAP(recv, ssize_t, (int file, char* out, size_t size, int flags), (file, out, size, flags)) {
  return SizeOrErrno(SocketAt(file).Receive({out, size}, (flags & MSG_PEEK) != 0));
}

// The server binds a socket only to an interface that is missing.
WRAP(setsockopt, int, (int file, int level, int option, const void* value, socklen_t size),
     (file, level, option, value, size)) {
  if (level == SOL_SOCKET && option == SO_BINDTOIFINDEX) SocketAt(file).RefuseNewConnections();
  return 0;
}

WRAP(getsockopt, int, (int file, int level, int option, char* out, socklen_t* size),
     (file, level, option, out, size)) {
  // The C library's tcp_info ends before these fields.
  constexpr size_t kBytesAckedOffset = 120;
  constexpr size_t kNotSentOffset = 144;
  if (level == SOL_SOCKET && option == SO_RCVBUF) {
    const auto bytes = static_cast<int>(Machine::current().world().network.quality().buffer_bytes);
    std::memcpy(out, &bytes, sizeof bytes);
    return 0;
  }
  assert(level == IPPROTO_TCP && option == TCP_INFO && *size > kNotSentOffset);
  const TcpSocket& socket = SocketAt(file);
  const Network::Quality& quality = Machine::current().world().network.quality();
  const uint64_t acknowledged = socket.acknowledged_bytes();
  const auto waiting = static_cast<uint32_t>(socket.unacknowledged_bytes());
  tcp_info info{};
  info.tcpi_unacked = waiting > 0 && !socket.awaits_window() ? 1 : 0;
  info.tcpi_rtt = static_cast<uint32_t>(quality.delay_min + quality.delay_max);
  std::memset(out, 0, *size);
  std::memcpy(out, &info, sizeof info);
  std::memcpy(out + kBytesAckedOffset, &acknowledged, sizeof acknowledged);
  if (socket.awaits_window()) std::memcpy(out + kNotSentOffset, &waiting, sizeof waiting);
  return 0;
}

WRAP(ioctl, int, (int file, unsigned long request, int* out), (file, request, out)) {
  assert(request == SIOCOUTQ);
  *out = static_cast<int>(SocketAt(file).unacknowledged_bytes());
  return 0;
}

// As under a container runtime's default filter.
WRAP(io_uring_queue_init, int, (unsigned entries, void* ring, unsigned flags),
     (entries, ring, flags)) {
  return -EPERM;
}

}  // namespace sim
