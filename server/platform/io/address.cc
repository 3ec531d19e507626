#include "server/platform/io/address.h"

#include <arpa/inet.h>
#include <uv.h>

namespace server {

std::string HostText(const sockaddr* address) {
  char text[INET6_ADDRSTRLEN] = "";
  if (address->sa_family == AF_INET) {
    inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(address)->sin_addr, text, sizeof text);
  } else {
    inet_ntop(AF_INET6, &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr, text,
              sizeof text);
  }
  return text;
}

bool ReadAddress(const std::string& text, uint16_t port, sockaddr_storage& address) {
  return uv_ip4_addr(text.c_str(), port, reinterpret_cast<sockaddr_in*>(&address)) == 0 ||
         uv_ip6_addr(text.c_str(), port, reinterpret_cast<sockaddr_in6*>(&address)) == 0;
}

bool IsAddress(const std::string& text) {
  sockaddr_storage address{};
  return ReadAddress(text, 0, address);
}

}  // namespace server
