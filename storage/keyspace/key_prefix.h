// Keys with the same prefix usually hold the same kind of data.
#pragma once

#include <string_view>

namespace storage {

// The beginning of a key with its first colon, or empty.
inline std::string_view KeyPrefixOf(std::string_view key) {
  constexpr size_t kBytesMax = 64;
  const size_t colon = key.substr(0, kBytesMax).find(':', 1);
  return key.substr(0, colon == std::string_view::npos ? 0 : colon + 1);
}

}  // namespace storage
