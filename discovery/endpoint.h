// A peer's host and port, as configured. The host is not resolved here: addresses can change, so
// every dial resolves it again.
#pragma once

#include <cstdint>
#include <string>

namespace discovery {

struct Endpoint {
  std::string host;  // A name, an IPv4 address, or an IPv6 address without brackets.
  uint16_t port = 0;
  bool operator==(const Endpoint&) const = default;
};

// Describes invalid input.
struct Error {
  std::string what;  // For a person: which entry, and what is wrong with it.
};

}  // namespace discovery
