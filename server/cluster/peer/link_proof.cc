#include "server/cluster/peer/link_proof.h"

#include "base/little_endian.h"
#include "base/system_random.h"
#include "server/platform/acl/sha256.h"

namespace server {
namespace {

constexpr std::string_view kChallengeKey = "challenge=";

}  // namespace

std::string NewNonce() {
  std::string bytes;
  for (int i = 0; i < 4; ++i) base::PutInteger(base::RandomBits(), bytes);
  return acl::Sha256(bytes);
}

std::string WithChallenge(std::string_view announcement) {
  return std::string(kChallengeKey).append(NewNonce()).append("\n").append(announcement);
}

bool HasChallenge(std::string_view greeting) { return greeting.starts_with(kChallengeKey); }

LinkProof::LinkProof(std::string_view greeting, std::string_view listener_nonce)
    : transcript_(acl::Sha256(greeting) + acl::Sha256(listener_nonce)) {}

std::string LinkProof::Make(Side side, std::span<const std::string> secrets) const {
  std::string proofs;
  for (const std::string& secret : secrets)
    proofs += acl::HmacSha256(secret, transcript_ + static_cast<char>(side));
  return proofs;
}

const std::string* LinkProof::Verify(Side side, std::span<const std::string> secrets,
                                     std::string_view proofs) const {
  if (proofs.size() > kPeerSecretsMax * acl::kHashDigits) return nullptr;
  for (const std::string& secret : secrets) {
    const std::string expected = Make(side, {&secret, 1});
    for (size_t at = 0; at < proofs.size(); at += acl::kHashDigits) {
      if (acl::IsSameSecret(expected, proofs.substr(at, acl::kHashDigits))) return &secret;
    }
  }
  return nullptr;
}

}  // namespace server
