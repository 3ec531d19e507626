// Strict parsing of integers.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace base {

// The whole text must be digits, after a '-' if the type is signed. Returns nullopt on overflow.
template <typename Integer>
std::optional<Integer> ParseNumber(std::string_view text, int radix = 10) {
  Integer value{};
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, value, radix);
  if (error != std::errc() || parsed != end) return std::nullopt;
  return value;
}

}  // namespace base
