#include "server/families/vectors/sets/projection.h"

#include <bit>
#include <cassert>
#include <cmath>

#include "base/little_endian.h"

namespace server::vector_sets {
namespace {

float HadamardScale(uint32_t inputs) { return 1 / std::sqrt(static_cast<float>(inputs)); }

// Calls `go_on` for each byte of the range, until it returns false.
bool VisitHadamard(uint32_t inputs, size_t offset, size_t size, const auto& go_on) {
  const float scale = HadamardScale(inputs);
  for (const size_t end = offset + size; offset < end;) {
    const auto entry = static_cast<uint32_t>(offset / 4);
    const bool is_positive = std::popcount(entry / inputs & entry % inputs) % 2 == 0;
    const auto bits = std::bit_cast<uint32_t>(is_positive ? scale : -scale);
    for (; offset < end && offset / 4 == entry; ++offset) {
      if (!go_on(static_cast<char>(bits >> offset % 4 * 8))) return false;
    }
  }
  return true;
}

}  // namespace

// Sums are doubles in a fixed order, so that all replicas compute the same floats.
std::vector<float> Projection::Apply(std::span<const float> vector, uint32_t outputs) const {
  assert(vector.size() == inputs && outputs <= inputs);
  std::vector<double> sums(std::bit_ceil(inputs));
  if (matrix.empty()) {  // The fast Walsh-Hadamard transform.
    for (size_t i = 0; i < inputs; ++i) sums[i] = double{vector[i]} * HadamardScale(inputs);
    for (size_t half = 1; half < sums.size(); half *= 2) {
      for (size_t i = 0; i < sums.size(); ++i) {
        if ((i & half) != 0) continue;
        const double other = sums[i + half];
        sums[i + half] = sums[i] - other;
        sums[i] += other;
      }
    }
  } else {
    for (size_t row = 0; row < outputs; ++row) {
      for (size_t i = 0; i < inputs; ++i) {
        sums[row] += double{vector[i]} * base::GetInteger<float>(&matrix[4 * (row * inputs + i)]);
      }
    }
  }
  return {sums.begin(), sums.begin() + outputs};
}

void AppendHadamard(uint32_t inputs, size_t offset, size_t size, std::string& out) {
  VisitHadamard(inputs, offset, size, [&](char byte) {
    out.push_back(byte);
    return true;
  });
}

bool IsHadamard(uint32_t inputs, size_t offset, std::string_view bytes) {
  size_t at = 0;
  return VisitHadamard(inputs, offset, bytes.size(),
                       [&](char byte) { return byte == bytes[at++]; });
}

}  // namespace server::vector_sets
