// Counts and finds bits of a string. As in Redis, bit 0 is the highest bit of the first byte.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace server::commands {

struct BitRange {
  int64_t first = 0;
  int64_t last = 0;  // Inclusive.
};

constexpr bool BitAt(std::string_view bytes, int64_t index) {
  const auto byte = static_cast<size_t>(index >> 3);
  return byte < bytes.size() && ((static_cast<uint8_t>(bytes[byte]) >> (7 - (index & 7))) & 1) != 0;
}

// Counts the set bits.
int64_t CountBits(std::string_view bytes);
// Counts the set bits in the range, which must lie within the bytes.
int64_t CountBits(std::string_view bytes, const BitRange& range);

// Finds the first bit equal to `wanted` in the range, which must lie within the bytes.
std::optional<int64_t> FindBit(std::string_view bytes, const BitRange& range, bool wanted);

}  // namespace server::commands
