// Proves to the other end of a link that this node knows a secret, without sending the secret. See
// "Authentication" in docs/internals/peers.md.
//
//   dialler   kAnnouncement   challenge=<nonce>\n<announcement>        the greeting
//   listener  kChallenge      <nonce>
//   dialler   kProof          one HMAC for each of its secrets
//   listener  kProof          one HMAC with the secret that matched, if any did
//   listener  kAnnouncement, or kRefusal
//
// The dialler goes first, so that connecting to a port yields nothing to test passwords against.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace server {

inline constexpr size_t kPeerSecretsMax = 16;

std::string NewNonce();  // 64 random hex digits.
std::string WithChallenge(std::string_view announcement);
bool HasChallenge(std::string_view greeting);

// The proofs of one connection. They are worthless on any other, and in the other direction.
class LinkProof {
 public:
  enum class Side : char { kDialler = 'd', kListener = 'l' };

  LinkProof(std::string_view greeting, std::string_view listener_nonce);

  std::string Make(Side side, std::span<const std::string> secrets) const;
  // Returns the first of `secrets` that `proofs` proves, or null. `proofs` is untrusted.
  const std::string* Verify(Side side, std::span<const std::string> secrets,
                            std::string_view proofs) const;

 private:
  std::string transcript_;
};

}  // namespace server
