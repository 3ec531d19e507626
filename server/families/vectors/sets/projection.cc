#include "server/families/vectors/sets/projection.h"

#include <bit>
#include <cassert>
#include <cmath>

#include "base/little_endian.h"

namespace server::vector_sets {
namespace {

float HadamardScale(uint32_t inputs) { return 1 / std::sqrt(static_cast<float>(inputs)); }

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

std::string HadamardMatrix(uint32_t inputs, uint32_t outputs) {
  const float scale = HadamardScale(inputs);
  std::string matrix;
  for (uint32_t row = 0; row < outputs; ++row) {
    for (uint32_t i = 0; i < inputs; ++i) {
      base::PutInteger(std::popcount(row & i) % 2 == 0 ? scale : -scale, matrix);
    }
  }
  return matrix;
}

}  // namespace server::vector_sets
