#include "server/commands/strings/bits.h"

#include <bit>

#include "server/commands/strings/kernels.h"

namespace server::commands {
namespace {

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

int64_t CountBits(std::string_view bytes) { return FastestKernels().count_bits(bytes); }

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
  at += static_cast<int64_t>(
      FastestKernels().count_leading(Part(bytes, at, last), static_cast<char>(flip)));
  return look(at < last ? 0xff : Mask(0, range.last & 7));
}

}  // namespace server::commands
