// The parts of a HyperLogLog that only read. Changes are in hll_change.cc.
#include "server/commands/strings/hll_value.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>

#include "base/murmur_hash.h"
#include "server/commands/strings/kernels.h"

namespace server::commands {
namespace {

constexpr std::string_view kMagic = "HYLL";
constexpr uint64_t kOutOfDate = uint64_t{1} << 63;
constexpr int kIndexBits = 14;
constexpr int kCountMax = 64 - kIndexBits + 1;
constexpr uint64_t kElementSeed = 0xadc83b19;  // Redis's.

// Sigma and tau of algorithm 6 in Otmar Ertl, "New cardinality estimation algorithms for
// HyperLogLog sketches", arXiv:1702.01284.
double Sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double sum = x;
  double before = 0;
  for (double weight = 1; sum != before; weight += weight) {
    x *= x;
    before = sum;
    sum += x * weight;
  }
  return sum;
}

double Tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  double before = 0;
  for (double weight = 0.5; sum != before; weight *= 0.5) {
    x = std::sqrt(x);
    before = sum;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

}  // namespace

HllMark HllMarkOf(std::string_view element) {
  const uint64_t hash = base::MurmurHash64A(element, kElementSeed);
  // A sentinel bit guarantees that the search ends.
  const uint64_t rest = hash >> kIndexBits | uint64_t{1} << (64 - kIndexBits);
  return {.index = hash % kHllRegisters, .count = static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

bool IsHll(std::string_view value) {
  if (value.size() < kHllHeaderBytes || !value.starts_with(kMagic)) return false;
  const char encoding = value[kHllEncodingAt];
  return encoding == 1 || (encoding == 0 && value.size() == kHllDenseBytes);
}

bool IsDenseHll(std::string_view value) { return value[kHllEncodingAt] == 0; }

std::optional<uint64_t> CachedCardinality(std::string_view value) {
  uint64_t cardinality;
  std::memcpy(&cardinality, value.data() + kHllCardinalityAt, sizeof(cardinality));
  if ((cardinality & kOutOfDate) != 0) return std::nullopt;
  return cardinality;
}

std::string EncodeCardinality(uint64_t cardinality) {
  return {reinterpret_cast<const char*>(&cardinality), sizeof(cardinality)};
}

size_t DenseOffset(size_t index) { return kHllHeaderBytes + index * 6 / 8; }

uint8_t DenseRegister(std::string_view value, size_t index) {
  const size_t at = DenseOffset(index);
  unsigned bits = static_cast<uint8_t>(value[at]);
  if (at + 1 < value.size()) bits |= unsigned{static_cast<uint8_t>(value[at + 1])} << 8;
  return static_cast<uint8_t>((bits >> (index * 6 % 8)) & 63);
}

std::string DenseBytesWith(std::string_view value, const HllMark& mark) {
  std::string bytes(value.substr(DenseOffset(mark.index), 2));
  const size_t shift = mark.index * 6 % 8;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const auto mask = (63u << shift) >> (8 * i);
    const auto bits = (unsigned{mark.count} << shift) >> (8 * i);
    bytes[i] = static_cast<char>((static_cast<uint8_t>(bytes[i]) & ~mask) | bits);
  }
  return bytes;
}

bool MergeHll(std::string_view value, HllRegisters& registers) {
  if (!IsDenseHll(value)) {
    size_t index = 0;
    return ForEachSparseRun(value, [&](uint8_t count, size_t length) {
      if (count > 0) {
        for (size_t i = index; i < index + length; ++i) {
          registers[i] = std::max(registers[i], count);
        }
      }
      index += length;
    });
  }
  FastestKernels().merge_dense(value.data() + kHllHeaderBytes, registers);
  return true;
}

uint64_t EstimateCardinality(const HllRegisters& registers) {
  constexpr double kSize = kHllRegisters;
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  const HllHistogram histogram = FastestKernels().histogram(registers);

  double sum = kSize * Tau((kSize - histogram[kCountMax]) / kSize);
  for (size_t count = kCountMax - 1; count >= 1; --count) sum = (sum + histogram[count]) * 0.5;
  sum += kSize * Sigma(histogram[0] / kSize);
  return static_cast<uint64_t>(std::llround(kAlpha * kSize * kSize / sum));
}

}  // namespace server::commands
