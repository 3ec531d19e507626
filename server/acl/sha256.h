// SHA-256 (FIPS 180-4), for password hashes.
#pragma once

#include <string>
#include <string_view>

namespace server::acl {

inline constexpr size_t kHashDigits = 64;

// 64 lower case hexadecimal digits.
std::string Sha256(std::string_view bytes);

}  // namespace server::acl
