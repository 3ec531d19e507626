#include "server/call/sha1.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <memory>

namespace server::commands {

Sha1Digest Sha1(std::string_view bytes) {
  Sha1Digest digest;
  SHA1(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size(), digest.data());
  return digest;
}

Sha1Digest Sha1OfPieces(base::FunctionRef<void(AddPiece add)> produce) {
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(),
                                                                   EVP_MD_CTX_free);
  EVP_DigestInit_ex(context.get(), EVP_sha1(), nullptr);
  produce(
      [&](std::string_view piece) { EVP_DigestUpdate(context.get(), piece.data(), piece.size()); });
  Sha1Digest digest = {};
  EVP_DigestFinal_ex(context.get(), digest.data(), nullptr);
  return digest;
}

}  // namespace server::commands
