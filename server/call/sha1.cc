#include "server/call/sha1.h"

#include <openssl/sha.h>

namespace server::commands {

Sha1Digest Sha1(std::string_view bytes) {
  Sha1Digest digest;
  SHA1(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size(), digest.data());
  return digest;
}

}  // namespace server::commands
