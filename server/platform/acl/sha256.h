// SHA-256 (FIPS 180-4), for password hashes and for proofs between nodes.
#pragma once

#include <string>
#include <string_view>

namespace server::acl {

inline constexpr size_t kHashDigits = 64;

// These three return 64 lower case hexadecimal digits.
std::string Sha256(std::string_view bytes);
std::string HmacSha256(std::string_view key, std::string_view message);
// Derives a key with PBKDF2, which takes milliseconds. The password's hash does not reveal the key.
std::string StretchPassword(std::string_view password, std::string_view purpose);

// Takes the same time wherever the texts differ.
bool IsSameSecret(std::string_view one, std::string_view other);

}  // namespace server::acl
