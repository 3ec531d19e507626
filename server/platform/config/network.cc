#include "server/platform/config/network.h"

#include <arpa/inet.h>

#include "base/parse_number.h"
#include "base/text.h"

namespace server {

std::optional<Network> Network::Parse(std::string_view text) {
  Network network;
  network.text_ = text;
  const bool has_prefix = text.contains('/');
  const std::string address(base::TakePart(text, '/'));
  const bool is_ipv4 = !address.contains(':');
  if (inet_pton(AF_INET6, (is_ipv4 ? "::ffff:" + address : address).c_str(),
                network.bytes_.data()) != 1 ||
      (is_ipv4 && !address.contains('.')) || address.contains('\0'))
    return std::nullopt;
  const size_t bits_max = is_ipv4 ? 32 : 128;
  const std::optional<size_t> bits = has_prefix ? base::ParseNumber<size_t>(text) : bits_max;
  if (!bits || *bits > bits_max) return std::nullopt;
  network.prefix_bits_ = 128 - bits_max + *bits;
  return network;
}

bool Network::Contains(std::string_view address) const {
  const std::optional<Network> other = Parse(address);
  if (!other) return false;
  for (size_t bit = 0; bit < prefix_bits_; ++bit) {
    if (((bytes_[bit / 8] ^ other->bytes_[bit / 8]) & 0x80 >> bit % 8) != 0) return false;
  }
  return true;
}

}  // namespace server
