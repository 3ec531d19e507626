#include "server/platform/io/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr const char* kSocketVariable = "NOTIFY_SOCKET";

bool Send(std::string_view path, std::string_view state) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) {
    errno = ENAMETOOLONG;
    return false;
  }
  std::memcpy(address.sun_path, path.data(), path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';  // An abstract socket.
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const ssize_t sent = sendto(fd, state.data(), state.size(), MSG_NOSIGNAL,
                              reinterpret_cast<const sockaddr*>(&address), size);
  const int error = errno;
  close(fd);
  errno = error;
  return sent >= 0;
}

}  // namespace

bool IsSupervised(const Settings& settings) {
  const bool may_be =
      settings.supervised == Supervised::kSystemd || settings.supervised == Supervised::kAuto;
  return may_be && std::getenv(kSocketVariable) != nullptr;
}

void TellServiceManager(const Settings& settings, std::string_view state) {
  const char* const path = std::getenv(kSocketVariable);
  if (path == nullptr && settings.supervised == Supervised::kSystemd) {
    logging::Warn("'supervised systemd', but systemd does not listen: {} is not set",
                  kSocketVariable);
  }
  if (!IsSupervised(settings)) return;
  if (!Send(path, state)) logging::Warn("cannot tell systemd {}: {}", state, std::strerror(errno));
}

}  // namespace server
