#include "server/platform/io/keep_alive.h"

#include <doctest/doctest.h>
#include <unistd.h>

namespace server {
namespace {

int Option(int socket, int level, int option) {
  int value = -1;
  socklen_t size = sizeof value;
  REQUIRE(getsockopt(socket, level, option, &value, &size) == 0);
  return value;
}

TEST_CASE("keepalive: an unreachable client is given up after twice the setting, as in Redis") {
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  REQUIRE(KeepAlive(socket, 300));
  CHECK(Option(socket, SOL_SOCKET, SO_KEEPALIVE) == 1);
  CHECK(Option(socket, IPPROTO_TCP, TCP_KEEPIDLE) == 300);
  CHECK(Option(socket, IPPROTO_TCP, TCP_KEEPINTVL) * Option(socket, IPPROTO_TCP, TCP_KEEPCNT) ==
        300);

  REQUIRE(KeepAlive(socket, 1));
  CHECK(Option(socket, IPPROTO_TCP, TCP_KEEPINTVL) == 1);

  REQUIRE(KeepAlive(socket, 1'000'000));
  CHECK(Option(socket, IPPROTO_TCP, TCP_KEEPIDLE) == 32767);
  close(socket);
}

}  // namespace
}  // namespace server
