// The kernels for AVX2. They work on whole vectors, and leave the rest to the portable kernels.
#include "server/commands/strings/kernels.h"

#ifdef __x86_64__

#include <immintrin.h>

#include <algorithm>

namespace server::commands {
namespace {

constexpr size_t kVectorBytes = sizeof(__m256i);
constexpr size_t kPackedVectorBytes = kVectorBytes * 6 / 8;  // Of a vector of registers.

[[gnu::target("avx2")]] __m256i LoadVector(const void* from) {
  return _mm256_loadu_si256(static_cast<const __m256i*>(from));
}

[[gnu::target("avx2")]] void StoreVector(void* to, __m256i vector) {
  _mm256_storeu_si256(static_cast<__m256i*>(to), vector);
}

[[gnu::target("avx2")]] int64_t SumOfVectorBytes(__m256i bytes) {
  const __m256i sums = _mm256_sad_epu8(bytes, _mm256_setzero_si256());
  return sums[0] + sums[1] + sums[2] + sums[3];
}

// Counts the set bits of each byte, with a table for its halves.
[[gnu::target("avx2")]] __m256i CountInVectorBytes(__m256i bytes) {
  const __m256i table =
      _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
  const __m256i half = _mm256_set1_epi8(0x0f);
  return _mm256_add_epi8(_mm256_shuffle_epi8(table, bytes & half),
                         _mm256_shuffle_epi8(table, _mm256_srli_epi16(bytes, 4) & half));
}

// A full adder for each bit position: adds `a` and `b` to `digit`, and returns the carry.
[[gnu::target("avx2")]] __m256i AddToDigit(__m256i& digit, __m256i a, __m256i b) {
  const __m256i odd = a ^ b;
  const __m256i carry = (a & b) | (odd & digit);
  digit ^= odd;
  return carry;
}

// The Harley-Seal method: adds four vectors to counters of two binary digits, so that only one
// vector of carries needs to be counted.
[[gnu::target("avx2")]] int64_t CountBitsAvx2(std::string_view bytes) {
  constexpr size_t kStepBytes = 4 * kVectorBytes;
  constexpr size_t kStepsMax = 31;  // 31 times 8 bits still fit into one byte.
  if (bytes.size() < kStepBytes) return PortableKernels().count_bits(bytes);
  __m256i ones = _mm256_setzero_si256();
  __m256i twos = ones;
  int64_t count = 0;
  while (bytes.size() >= kStepBytes) {
    __m256i fours = _mm256_setzero_si256();
    const size_t size = std::min(bytes.size() / kStepBytes, kStepsMax) * kStepBytes;
    for (const char* at = bytes.data(); at < bytes.data() + size; at += kStepBytes) {
      const __m256i a = AddToDigit(ones, LoadVector(at), LoadVector(at + 32));
      const __m256i b = AddToDigit(ones, LoadVector(at + 64), LoadVector(at + 96));
      fours = _mm256_add_epi8(fours, CountInVectorBytes(AddToDigit(twos, a, b)));
    }
    count += 4 * SumOfVectorBytes(fours);
    bytes.remove_prefix(size);
  }
  count += 2 * SumOfVectorBytes(CountInVectorBytes(twos));
  count += SumOfVectorBytes(CountInVectorBytes(ones));
  return count + PortableKernels().count_bits(bytes);
}

[[gnu::target("avx2")]] size_t CountLeadingAvx2(std::string_view bytes, char byte) {
  const __m256i same = _mm256_set1_epi8(byte);
  size_t at = 0;
  for (; at + 2 * kVectorBytes <= bytes.size(); at += 2 * kVectorBytes) {
    const char* from = bytes.data() + at;
    const __m256i different = (LoadVector(from) ^ same) | (LoadVector(from + kVectorBytes) ^ same);
    if (_mm256_testz_si256(different, different) == 0) break;
  }
  return at + PortableKernels().count_leading(bytes.substr(at), byte);
}

template <BitLogic kLogic>
[[gnu::target("avx2")]] void CombineVectors(const char* a, const char* b, std::span<char> to) {
  const size_t whole = to.size() - to.size() % kVectorBytes;
#pragma GCC unroll 2
  for (size_t at = 0; at < whole; at += kVectorBytes) {
    const __m256i x = LoadVector(a + at);
    const __m256i y = LoadVector(b + at);
    if constexpr (kLogic == BitLogic::kAnd) StoreVector(&to[at], x & y);
    if constexpr (kLogic == BitLogic::kOr) StoreVector(&to[at], x | y);
    if constexpr (kLogic == BitLogic::kXor) StoreVector(&to[at], x ^ y);
    if constexpr (kLogic == BitLogic::kAndNot) StoreVector(&to[at], x & ~y);
  }
  PortableKernels().combine(kLogic, a + whole, b + whole, to.subspan(whole));
}

void CombineAvx2(BitLogic logic, const char* a, const char* b, std::span<char> to) {
  switch (logic) {
    case BitLogic::kAnd:
      return CombineVectors<BitLogic::kAnd>(a, b, to);
    case BitLogic::kOr:
      return CombineVectors<BitLogic::kOr>(a, b, to);
    case BitLogic::kXor:
      return CombineVectors<BitLogic::kXor>(a, b, to);
    case BitLogic::kAndNot:
      return CombineVectors<BitLogic::kAndNot>(a, b, to);
  }
}

// Unpacks 32 registers. It reads only their 24 bytes, as two halves that overlap.
[[gnu::target("avx2")]] __m256i UnpackRegisters(const char* dense) {
  const __m256i halves = _mm256_loadu2_m128i(reinterpret_cast<const __m128i*>(dense + 8),
                                             reinterpret_cast<const __m128i*>(dense));
  // Each 16-bit word gets the two bytes that hold a pair of registers.
  const __m256i words = _mm256_shuffle_epi8(
      halves, _mm256_setr_epi8(0, 1, 1, 2, 3, 4, 4, 5, 6, 7, 7, 8, 9, 10, 10, 11,  //
                               4, 5, 5, 6, 7, 8, 8, 9, 10, 11, 11, 12, 13, 14, 14, 15));
  // The pairs of odd words begin at bit 4. Multiplying by 16 moves those of even words there too.
  const __m256i pairs = _mm256_mullo_epi16(words, _mm256_set1_epi32(1 << 16 | 16));
  return (_mm256_srli_epi16(pairs, 4) & _mm256_set1_epi16(63)) |
         (_mm256_srli_epi16(pairs, 2) & _mm256_set1_epi16(63 << 8));
}

[[gnu::target("avx2")]] void MergeDenseAvx2(const char* dense, HllRegisters& registers) {
  for (size_t i = 0; i < kHllRegisters; i += kVectorBytes, dense += kPackedVectorBytes) {
    StoreVector(&registers[i], _mm256_max_epu8(LoadVector(&registers[i]), UnpackRegisters(dense)));
  }
}

[[gnu::target("avx2")]] void PackDenseAvx2(const HllRegisters& registers, char* dense) {
  const __m256i three_of_four = _mm256_broadcastsi128_si256(
      _mm_setr_epi8(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
  for (size_t i = 0; i < kHllRegisters; i += kVectorBytes, dense += kPackedVectorBytes) {
    // Multiplying and adding joins neighbours: first to 12 bits, then to 24.
    const __m256i pairs =
        _mm256_maddubs_epi16(LoadVector(&registers[i]), _mm256_set1_epi16(64 << 8 | 1));
    const __m256i quads = _mm256_madd_epi16(pairs, _mm256_set1_epi32(4096 << 16 | 1));
    const __m256i packed = _mm256_permutevar8x32_epi32(_mm256_shuffle_epi8(quads, three_of_four),
                                                       _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 3, 7));
    _mm_storeu_si128(reinterpret_cast<__m128i*>(dense), _mm256_castsi256_si128(packed));
    _mm_storel_epi64(reinterpret_cast<__m128i*>(dense + 16), _mm256_extracti128_si256(packed, 1));
  }
}

// Counts four values in each pass over the registers, until all registers are counted. They seldom
// exceed 30, so this is faster than incrementing a counter in memory for each register.
[[gnu::target("avx2")]] HllHistogram HistogramAvx2(const HllRegisters& registers) {
  constexpr size_t kValues = 4;
  constexpr size_t kPartBytes = 128 * kVectorBytes;  // The counters of a part fit into bytes.
  HllHistogram histogram{};
  int64_t left = kHllRegisters;
  for (size_t first = 0; first < histogram.size() && left > 0; first += kValues) {
    for (size_t part = 0; part < kHllRegisters; part += kPartBytes) {
      __m256i counters[kValues] = {};
      for (size_t at = part; at < part + kPartBytes; at += kVectorBytes) {
        const __m256i vector = LoadVector(&registers[at]);
#pragma GCC unroll 4
        for (size_t i = 0; i < kValues; ++i) {
          const __m256i value = _mm256_set1_epi8(static_cast<char>(first + i));
          counters[i] = _mm256_sub_epi8(counters[i], _mm256_cmpeq_epi8(vector, value));
        }
      }
#pragma GCC unroll 4
      for (size_t i = 0; i < kValues; ++i) {
        const int64_t count = SumOfVectorBytes(counters[i]);
        histogram[first + i] += static_cast<int>(count);
        left -= count;
      }
    }
  }
  return histogram;
}

}  // namespace

const Kernels* Avx2Kernels() {
  static constexpr Kernels kAvx2 = {
      .count_bits = CountBitsAvx2,
      .count_leading = CountLeadingAvx2,
      .combine = CombineAvx2,
      .merge_dense = MergeDenseAvx2,
      .pack_dense = PackDenseAvx2,
      .histogram = HistogramAvx2,
  };
  return __builtin_cpu_supports("avx2") ? &kAvx2 : nullptr;
}

}  // namespace server::commands

#else

namespace server::commands {

const Kernels* Avx2Kernels() { return nullptr; }

}  // namespace server::commands

#endif
