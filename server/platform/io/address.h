// Converts IPv4 and IPv6 addresses to and from text.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>

namespace server {

// Returns the address without its port.
std::string HostText(const sockaddr* address);

// Returns false if the text is not a numeric address.
bool ReadAddress(const std::string& text, uint16_t port, sockaddr_storage& address);

bool IsAddress(const std::string& text);  // False for a host name.

}  // namespace server
