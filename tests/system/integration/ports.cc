#include "tests/system/integration/ports.h"

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <random>
#include <string>

namespace integration {
namespace {

constexpr int kFirstPort = 11000;
constexpr int kBusOffset = 10000;
constexpr int kPortAttemptsMax = 1000;

bool IsFree(int port) {
  const int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const bool is_free = bind(probe, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
  close(probe);
  return is_free;
}

// On success the socket stays open, because it is the reservation.
bool Reserve(int port) {
  const std::string name = '\0' + ("loomcache-port-" + std::to_string(port));
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  const size_t size =
      offsetof(sockaddr_un, sun_path) + name.copy(address.sun_path, sizeof address.sun_path);
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool reserved =
      bind(fd, reinterpret_cast<sockaddr*>(&address), static_cast<socklen_t>(size)) == 0 &&
      IsFree(port) && IsFree(port + kBusOffset);
  if (!reserved) close(fd);
  return reserved;
}

}  // namespace

uint16_t FreePorts(uint16_t count) {
  std::random_device device;
  std::uniform_int_distribution<int> firsts(kFirstPort, kFirstPort + kBusOffset - count);
  for (int attempt = 0; attempt < kPortAttemptsMax; ++attempt) {
    const int first = firsts(device);
    int reserved = 0;
    while (reserved < count && Reserve(first + reserved)) ++reserved;
    if (reserved == count) return static_cast<uint16_t>(first);
  }
  FAIL("cannot reserve " << count << " consecutive ports");
  return 0;
}

}  // namespace integration
