#include "server/platform/acl/sha256.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>
#include <cassert>
#include <cstdint>

#include "base/text.h"

namespace server::acl {
namespace {

using Digest = std::array<uint8_t, SHA256_DIGEST_LENGTH>;

const uint8_t* BytesOf(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

}  // namespace

std::string Sha256(std::string_view bytes) {
  Digest digest;
  SHA256(BytesOf(bytes), bytes.size(), digest.data());
  return base::ToHex(digest);
}

std::string HmacSha256(std::string_view key, std::string_view message) {
  Digest digest;
  const uint8_t* result = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                               BytesOf(message), message.size(), digest.data(), nullptr);
  assert(result != nullptr);  // It fails only for lack of memory.
  return base::ToHex(digest);
}

// HMAC replaces a long key with its SHA-256, which ACL LIST shows. The prefix keeps the two apart.
std::string StretchPassword(std::string_view password, std::string_view purpose) {
  constexpr int kIterations = 10'000;  // All nodes must agree.
  const std::string key = std::string(purpose).append(password);
  Digest digest;
  const int result = PKCS5_PBKDF2_HMAC(key.data(), static_cast<int>(key.size()), BytesOf(purpose),
                                       static_cast<int>(purpose.size()), kIterations, EVP_sha256(),
                                       SHA256_DIGEST_LENGTH, digest.data());
  assert(result == 1);  // It fails only for lack of memory.
  return base::ToHex(digest);
}

bool IsSameSecret(std::string_view one, std::string_view other) {
  return one.size() == other.size() && CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

}  // namespace server::acl
