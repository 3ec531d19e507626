// Parses the header of HAProxy's PROXY protocol, versions 1 and 2, with which a proxy names its
// client. The bytes are untrusted.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace server {

struct ProxyHeader {
  static constexpr size_t kBytesMax = 4096;

  enum class State {
    kAbsent,      // The bytes begin with something else.
    kUndecided,   // They are too few to tell.
    kIncomplete,  // The header has begun.
    kMalformed,
    kComplete,
  };

  static ProxyHeader Parse(std::string_view bytes);

  State state = State::kMalformed;
  size_t size = 0;
  std::string client = {};  // "ip:port". Empty if the proxy speaks for itself, as in a check.
};

}  // namespace server
