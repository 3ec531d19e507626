#include "server/families/vectors/graph/space.h"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <cstring>
#include <limits>

#include "base/little_endian.h"

namespace server::vectors {
namespace {

float WithoutNan(float distance) {
  return std::isnan(distance) ? std::numeric_limits<float>::infinity() : distance;
}

size_t ComponentBytes(Precision precision, size_t dimensions) {
  if (precision == Precision::kBit) return (dimensions + 63) / 64 * 8;
  return precision == Precision::kInt8 ? dimensions : 4 * dimensions;
}

}  // namespace

Space::Space(Precision precision, uint32_t dimensions, Metric metric)
    : precision_(precision),
      metric_(metric),
      dimensions_(dimensions),
      component_bytes_(ComponentBytes(precision, dimensions)),
      kernels_(SupportedKernels().back()) {
  assert(dimensions >= 1 && dimensions <= kDimensionsMax);
  assert(metric == Metric::kCosine || precision == Precision::kFloat32);
}

std::optional<std::string> Space::Encode(std::span<const float> vector) const {
  assert(vector.size() == dimensions_);
  // A product of floats is exact as a double, so a fused multiply-add gives the same sum.
  double squares = 0;
  float largest = 0;
  for (const float component : vector) {
    squares += static_cast<double>(component) * component;
    largest = std::max(largest, std::abs(component));
  }
  if (!(std::sqrt(squares) <= std::numeric_limits<float>::max())) return std::nullopt;
  const bool is_scaled = metric_ == Metric::kCosine && squares != 0;
  const float length = is_scaled ? static_cast<float>(std::sqrt(squares)) : 1;
  const float range = precision_ == Precision::kInt8 ? largest / length : 0;

  std::string row;
  row.reserve(row_bytes());
  if (precision_ == Precision::kFloat32) {
    for (const float component : vector) base::PutInteger(component / length, row);
  } else if (precision_ == Precision::kInt8) {
    const float scale = range == 0 ? 0 : 127 / range;
    for (const float component : vector) {
      row.push_back(static_cast<char>(std::lround(component / length * scale)));
    }
  } else {
    row.resize(component_bytes_);
    for (size_t i = 0; i < vector.size(); ++i) {
      if (vector[i] > 0) row[i / 8] = static_cast<char>(row[i / 8] | 1 << (i % 8));
    }
  }
  base::PutInteger(length, row);
  base::PutInteger(range, row);
  return row;
}

std::vector<float> Space::Decode(const char* row) const {
  std::vector<float> vector(dimensions_);
  for (size_t i = 0; i < vector.size(); ++i) {
    if (precision_ == Precision::kFloat32) {
      vector[i] = base::GetInteger<float>(row + 4 * i) * Length(row);
    } else if (precision_ == Precision::kInt8) {
      vector[i] = static_cast<float>(static_cast<int8_t>(row[i])) * Range(row) / 127 * Length(row);
    } else {
      vector[i] = (static_cast<uint8_t>(row[i / 8]) >> (i % 8) & 1) != 0 ? 1 : -1;
    }
  }
  return vector;
}

float Space::Length(const char* row) const {
  return base::GetInteger<float>(row + component_bytes_);
}

float Space::Range(const char* row) const {
  return base::GetInteger<float>(row + component_bytes_ + 4);
}

float Space::SquaredDistance(const char* a, const char* b) const {
  return WithoutNan(kernels_.squared_distance_float32(a, b, dimensions_));
}

float Space::LinkDistance(const char* a, const char* b) const {
  const float distance = metric_ == Metric::kCosine ? Distance(a, b) : SquaredDistance(a, b);
  if (Range(a) == Range(b) && std::memcmp(a, b, component_bytes_) == 0) return 0;
  return std::max(distance, std::numeric_limits<float>::min());
}

float Space::Distance(const char* a, const char* b) const {
  if (metric_ == Metric::kL2) return SquaredDistance(a, b);
  if (metric_ == Metric::kInnerProduct) {
    return WithoutNan(1 - kernels_.dot_float32(a, b, dimensions_));
  }
  float distance = 0;
  if (precision_ == Precision::kInt8) {
    // The ranges come last in the rows, so they are in the cache only afterwards.
    const auto dot = static_cast<float>(kernels_.dot_int8(a, b, dimensions_));
    distance = 1 - dot * (Range(a) * Range(b) * (1.0f / (127 * 127)));
  } else if (precision_ == Precision::kFloat32) {
    distance = 1 - kernels_.dot_float32(a, b, dimensions_);
  } else {
    const uint32_t bits = kernels_.differing_bits(a, b, component_bytes_ / 8);
    distance = static_cast<float>(2 * bits) / static_cast<float>(dimensions_);
  }
  return distance < 2 ? std::max(distance, 0.0f) : 2;  // NaN becomes 2.
}

}  // namespace server::vectors
