#include "server/commands/strings/bits.h"

#include <algorithm>
#include <bit>
#include <cstring>

namespace server::commands {
namespace {

constexpr uint64_t Repeat(uint8_t byte) { return 0x0101010101010101u * byte; }

uint64_t LoadWord(const char* from) {
  uint64_t word;
  std::memcpy(&word, from, sizeof(word));
  return word;
}

// Counts the set bits in each of the eight bytes. Some supported machines lack popcnt, and the
// compiler's fallback uses a lookup table.
constexpr uint64_t CountInBytes(uint64_t word) {
  word -= (word >> 1) & Repeat(0x55);
  word = (word & Repeat(0x33)) + ((word >> 2) & Repeat(0x33));
  return (word + (word >> 4)) & Repeat(0x0f);
}

constexpr int64_t SumOfBytes(uint64_t word) {
  constexpr uint64_t kEven = 0x00ff00ff00ff00ffu;
  return static_cast<int64_t>((((word & kEven) + ((word >> 8) & kEven)) * 0x0001000100010001u) >>
                              48);
}

// The bits of a byte from `first` to `last`, 0 being the highest.
constexpr uint8_t Mask(int64_t first, int64_t last) {
  return static_cast<uint8_t>((0xff >> first) & (0xff << (7 - last)));
}

std::string_view Part(std::string_view bytes, int64_t first, int64_t end) {
  return bytes.substr(static_cast<size_t>(first), static_cast<size_t>(end - first));
}

uint8_t ByteAt(std::string_view bytes, int64_t index) {
  return static_cast<uint8_t>(bytes[static_cast<size_t>(index)]);
}

// Returns the offset of the first set bit in `byte`, which is byte `index` of the string.
std::optional<int64_t> FirstOf(uint8_t byte, int64_t index) {
  if (byte == 0) return std::nullopt;
  return index * 8 + std::countl_zero(byte);
}

}  // namespace

int64_t CountBits(std::string_view bytes) {
  constexpr size_t kWordsMax = 31;  // 31 times 8 bits still fit into one byte.
  const char* at = bytes.data();
  size_t words = bytes.size() / 8;
  int64_t count = 0;
  while (words > 0) {
    const size_t group = std::min(words, kWordsMax);
    uint64_t sums = 0;
    for (size_t i = 0; i < group; ++i) sums += CountInBytes(LoadWord(at + i * 8));
    count += SumOfBytes(sums);
    at += group * 8;
    words -= group;
  }
  uint64_t rest = 0;
  if (bytes.size() % 8 != 0) std::memcpy(&rest, at, bytes.size() % 8);
  return count + SumOfBytes(CountInBytes(rest));
}

int64_t CountBits(std::string_view bytes, const BitRange& range) {
  const int64_t first = range.first >> 3;
  const int64_t last = range.last >> 3;
  if (first == last) {
    return std::popcount(
        static_cast<uint8_t>(ByteAt(bytes, first) & Mask(range.first & 7, range.last & 7)));
  }
  return std::popcount(static_cast<uint8_t>(ByteAt(bytes, first) & Mask(range.first & 7, 7))) +
         CountBits(Part(bytes, first + 1, last)) +
         std::popcount(static_cast<uint8_t>(ByteAt(bytes, last) & Mask(0, range.last & 7)));
}

std::optional<int64_t> FindBit(std::string_view bytes, const BitRange& range, bool wanted) {
  // XOR with this turns the wanted bits into ones.
  const uint8_t flip = wanted ? 0 : 0xff;
  int64_t at = range.first >> 3;
  const int64_t last = range.last >> 3;
  const auto look = [&](uint8_t mask) {
    return FirstOf(static_cast<uint8_t>((ByteAt(bytes, at) ^ flip) & mask), at);
  };
  if (at == last) return look(Mask(range.first & 7, range.last & 7));
  if (const auto found = look(Mask(range.first & 7, 7))) return found;

  ++at;
  const uint64_t nothing = Repeat(flip);
  while (last - at >= 8 && LoadWord(bytes.data() + at) == nothing) at += 8;
  for (; at < last; ++at) {
    if (const auto found = look(0xff)) return found;
  }
  return look(Mask(0, range.last & 7));
}

}  // namespace server::commands
