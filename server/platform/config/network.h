// A range of IPv4 or IPv6 addresses, such as 10.0.0.0/8.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace server {

class Network {
 public:
  // An address, with or without the length of a prefix.
  static std::optional<Network> Parse(std::string_view text);

  // An IPv4 address also matches in its form as IPv6. Any other text does not match.
  bool Contains(std::string_view address) const;
  const std::string& text() const { return text_; }
  bool operator==(const Network&) const = default;

 private:
  std::string text_;
  std::array<uint8_t, 16> bytes_ = {};
  size_t prefix_bits_ = 0;
};

}  // namespace server
