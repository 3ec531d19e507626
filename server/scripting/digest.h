// The name of a script: the SHA-1 of its source, in hexadecimal digits.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "server/call/sha1.h"

namespace server::scripting {

class Digest {
 public:
  static constexpr size_t kSize = 40;

  explicit Digest(std::string_view source) {
    constexpr char kDigits[] = "0123456789abcdef";
    size_t at = 0;
    for (const uint8_t byte : commands::Sha1(source)) {
      hex_[at++] = kDigits[byte >> 4];
      hex_[at++] = kDigits[byte & 0xf];
    }
  }
  std::string_view hex() const { return {hex_.data(), hex_.size()}; }

 private:
  std::array<char, kSize> hex_;
};

}  // namespace server::scripting
