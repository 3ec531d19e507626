// SHA-1 (FIPS 180-4), for compatibility with Redis. It does not protect against forgery.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace server::commands {

using Sha1Digest = std::array<uint8_t, 20>;

Sha1Digest Sha1(std::string_view bytes);

}  // namespace server::commands
