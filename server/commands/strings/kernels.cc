// The portable kernels. Those for AVX2 are in kernels_avx2.cc.
#include "server/commands/strings/kernels.h"

#include <algorithm>
#include <cstring>
#include <functional>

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

int64_t CountBitsPortable(std::string_view bytes) {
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

size_t CountLeadingPortable(std::string_view bytes, char byte) {
  const uint64_t word = Repeat(static_cast<uint8_t>(byte));
  size_t at = 0;
  while (at + 8 <= bytes.size() && LoadWord(bytes.data() + at) == word) at += 8;
  while (at < bytes.size() && bytes[at] == byte) ++at;
  return at;
}

template <typename Combine>
void CombineWords(const char* a, const char* b, std::span<char> to, Combine combine) {
  size_t at = 0;
  for (; at + 8 <= to.size(); at += 8) {
    const uint64_t word = combine(LoadWord(a + at), LoadWord(b + at));
    std::memcpy(to.data() + at, &word, sizeof(word));
  }
  for (; at < to.size(); ++at) to[at] = static_cast<char>(combine(a[at], b[at]));
}

void CombinePortable(BitLogic logic, const char* a, const char* b, std::span<char> to) {
  switch (logic) {
    case BitLogic::kAnd:
      return CombineWords(a, b, to, std::bit_and());
    case BitLogic::kOr:
      return CombineWords(a, b, to, std::bit_or());
    case BitLogic::kXor:
      return CombineWords(a, b, to, std::bit_xor());
    case BitLogic::kAndNot:
      return CombineWords(a, b, to, [](auto x, auto y) { return x & ~y; });
  }
}

// Four registers lie in three bytes. Unpacking comes first, so that compilers vectorise the rest.
void MergeDensePortable(const char* dense, HllRegisters& registers) {
  HllRegisters unpacked;
  const auto* bytes = reinterpret_cast<const uint8_t*>(dense);
  for (size_t i = 0; i < kHllRegisters; i += 4, bytes += 3) {
    unpacked[i] = bytes[0] & 63;
    unpacked[i + 1] = (bytes[0] >> 6 | bytes[1] << 2) & 63;
    unpacked[i + 2] = (bytes[1] >> 4 | bytes[2] << 4) & 63;
    unpacked[i + 3] = bytes[2] >> 2;
  }
  for (size_t i = 0; i < kHllRegisters; ++i) registers[i] = std::max(registers[i], unpacked[i]);
}

void PackDensePortable(const HllRegisters& registers, char* dense) {
  for (size_t i = 0; i < kHllRegisters; i += 4, dense += 3) {
    dense[0] = static_cast<char>(registers[i] | registers[i + 1] << 6);
    dense[1] = static_cast<char>(registers[i + 1] >> 2 | registers[i + 2] << 4);
    dense[2] = static_cast<char>(registers[i + 2] >> 4 | registers[i + 3] << 2);
  }
}

HllHistogram HistogramPortable(const HllRegisters& registers) {
  HllHistogram histogram{};
  for (const uint8_t count : registers) ++histogram[count & 63u];
  return histogram;
}

}  // namespace

const Kernels& PortableKernels() {
  static constexpr Kernels kPortable = {
      .count_bits = CountBitsPortable,
      .count_leading = CountLeadingPortable,
      .combine = CombinePortable,
      .merge_dense = MergeDensePortable,
      .pack_dense = PackDensePortable,
      .histogram = HistogramPortable,
  };
  return kPortable;
}

}  // namespace server::commands
