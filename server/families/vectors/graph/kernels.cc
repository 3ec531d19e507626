#include "server/families/vectors/graph/kernels.h"

#include <bit>

#include "base/little_endian.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

namespace server::vectors {
namespace {

template <typename Lane, typename Register>
[[gnu::always_inline]] inline Lane SumLanes(const Register& lanes) {
  const char* bytes = reinterpret_cast<const char*>(&lanes);
  Lane sum = 0;
  for (size_t at = 0; at < sizeof lanes; at += sizeof sum)
    sum += base::GetInteger<Lane>(bytes + at);
  return sum;
}

// The portable loops have inner loops of a fixed length, which compilers vectorize at -O2.
template <typename Term>
float SumFloats(size_t count, const Term& term) {
  float sums[16] = {};
  size_t i = 0;
  for (; i + 16 <= count; i += 16) {
    for (size_t lane = 0; lane < 16; ++lane) sums[lane] += term(i + lane);
  }
  for (; i < count; ++i) sums[0] += term(i);
  return SumLanes<float>(sums);
}

float DotFloat32(const char* a, const char* b, size_t count) {
  const auto product = [&](size_t i) {
    return base::GetInteger<float>(a + 4 * i) * base::GetInteger<float>(b + 4 * i);
  };
  return SumFloats(count, product);
}

float SquaredDistance(const char* a, const char* b, size_t count) {
  const auto square = [&](size_t i) {
    const float gap = base::GetInteger<float>(a + 4 * i) - base::GetInteger<float>(b + 4 * i);
    return gap * gap;
  };
  return SumFloats(count, square);
}

int32_t DotInt8(const char* a, const char* b, size_t count) {
  const auto product = [&](size_t i) {
    return static_cast<int8_t>(a[i]) * static_cast<int8_t>(b[i]);
  };
  int32_t sum = 0;
  size_t i = 0;
  for (; i + 64 <= count; i += 64) {
    for (size_t lane = 0; lane < 64; ++lane) sum += product(i + lane);
  }
  for (; i < count; ++i) sum += product(i);
  return sum;
}

[[gnu::always_inline]] inline uint32_t CountBits(const char* a, const char* b, size_t words) {
  int sum = 0;
  for (size_t at = 0; at < 8 * words; at += 8) {
    sum += std::popcount(base::GetInteger<uint64_t>(a + at) ^ base::GetInteger<uint64_t>(b + at));
  }
  return static_cast<uint32_t>(sum);
}

uint32_t DifferingBits(const char* a, const char* b, size_t words) {
  return CountBits(a, b, words);
}

#if defined(__x86_64__)

[[gnu::target("popcnt")]] uint32_t DifferingBitsPopcnt(const char* a, const char* b, size_t words) {
  return CountBits(a, b, words);
}

[[gnu::target("avx2,fma")]] float DotFloat32Avx2(const char* a, const char* b, size_t count) {
  const auto* x = reinterpret_cast<const float*>(a);
  const auto* y = reinterpret_cast<const float*>(b);
  __m256 even = _mm256_setzero_ps();
  __m256 odd = even;
  size_t i = 0;
  for (; i + 16 <= count; i += 16) {
    even = _mm256_fmadd_ps(_mm256_loadu_ps(x + i), _mm256_loadu_ps(y + i), even);
    odd = _mm256_fmadd_ps(_mm256_loadu_ps(x + i + 8), _mm256_loadu_ps(y + i + 8), odd);
  }
  const float sum = SumLanes<float>(_mm256_add_ps(even, odd));
  return i == count ? sum : sum + DotFloat32(a + 4 * i, b + 4 * i, count - i);
}

[[gnu::target("avx2,fma")]] float SquaredDistanceAvx2(const char* a, const char* b, size_t count) {
  const auto* x = reinterpret_cast<const float*>(a);
  const auto* y = reinterpret_cast<const float*>(b);
  __m256 even = _mm256_setzero_ps();
  __m256 odd = even;
  size_t i = 0;
  for (; i + 16 <= count; i += 16) {
    const __m256 first = _mm256_sub_ps(_mm256_loadu_ps(x + i), _mm256_loadu_ps(y + i));
    const __m256 second = _mm256_sub_ps(_mm256_loadu_ps(x + i + 8), _mm256_loadu_ps(y + i + 8));
    even = _mm256_fmadd_ps(first, first, even);
    odd = _mm256_fmadd_ps(second, second, odd);
  }
  const float sum = SumLanes<float>(_mm256_add_ps(even, odd));
  return i == count ? sum : sum + SquaredDistance(a + 4 * i, b + 4 * i, count - i);
}

// The instruction multiplies unsigned by signed bytes, so the sign of x moves to y.
[[gnu::target("avx2")]] int32_t DotInt8Avx2(const char* a, const char* b, size_t count) {
  const __m256i ones = _mm256_set1_epi16(1);
  __m256i sums = _mm256_setzero_si256();
  size_t i = 0;
  for (; i + 32 <= count; i += 32) {
    const __m256i x = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(a + i));
    const __m256i y = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(b + i));
    const __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(x), _mm256_sign_epi8(y, x));
    sums = _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, ones));
  }
  const auto sum = SumLanes<int32_t>(sums);
  return i == count ? sum : sum + DotInt8(a + i, b + i, count - i);
}

[[gnu::target("avx512f")]] float DotFloat32Avx512(const char* a, const char* b, size_t count) {
  __m512 even = _mm512_setzero_ps();
  __m512 odd = even;
  size_t i = 0;
  for (; i + 32 <= count; i += 32) {
    even = _mm512_fmadd_ps(_mm512_loadu_ps(a + 4 * i), _mm512_loadu_ps(b + 4 * i), even);
    odd = _mm512_fmadd_ps(_mm512_loadu_ps(a + 4 * i + 64), _mm512_loadu_ps(b + 4 * i + 64), odd);
  }
  const float sum = SumLanes<float>(_mm512_add_ps(even, odd));
  return i == count ? sum : sum + DotFloat32Avx2(a + 4 * i, b + 4 * i, count - i);
}

[[gnu::target("avx512bw")]] inline __m512i AddProducts(__m512i sums, __m512i x, __m512i y) {
  const __m512i signed_y =
      _mm512_mask_sub_epi8(y, _mm512_movepi8_mask(x), _mm512_setzero_si512(), y);
  const __m512i pairs = _mm512_maddubs_epi16(_mm512_abs_epi8(x), signed_y);
  return _mm512_add_epi32(sums, _mm512_madd_epi16(pairs, _mm512_set1_epi16(1)));
}

[[gnu::target("avx512bw")]] int32_t DotInt8Avx512(const char* a, const char* b, size_t count) {
  __m512i sums = _mm512_setzero_si512();
  size_t i = 0;
  for (; i + 64 <= count; i += 64)
    sums = AddProducts(sums, _mm512_loadu_si512(a + i), _mm512_loadu_si512(b + i));
  if (i < count) {
    const __mmask64 present = (1ull << (count - i)) - 1;
    sums = AddProducts(sums, _mm512_maskz_loadu_epi8(present, a + i),
                       _mm512_maskz_loadu_epi8(present, b + i));
  }
  return SumLanes<int32_t>(sums);
}

#endif

}  // namespace

std::vector<Kernels> SupportedKernels() {
  std::vector<Kernels> kernels = {{DotFloat32, SquaredDistance, DotInt8, DifferingBits}};
#if defined(__x86_64__)
  if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("fma")) return kernels;
  kernels.push_back({DotFloat32Avx2, SquaredDistanceAvx2, DotInt8Avx2, DifferingBitsPopcnt});
  if (!__builtin_cpu_supports("avx512bw")) return kernels;
  kernels.push_back({DotFloat32Avx512, SquaredDistanceAvx2, DotInt8Avx512, DifferingBitsPopcnt});
#endif
  return kernels;
}

}  // namespace server::vectors
