// The linear map of REDUCE, from the vectors that clients send to the shorter ones that are stored.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace server::vector_sets {

inline constexpr uint64_t kProjectionEntriesMax = 1 << 24;  // An RDB file holds the whole matrix.

struct Projection {
  uint32_t inputs = 0;  // 0: the set has no projection.
  // A row of floats for each output. Empty for the first rows of a Hadamard matrix, which is what
  // VADD uses here and in Redis 8.8. An RDB file may bring any other matrix.
  std::string matrix = {};

  std::vector<float> Apply(std::span<const float> vector, uint32_t outputs) const;
};

// These take a range of the bytes of a Hadamard matrix.
void AppendHadamard(uint32_t inputs, size_t offset, size_t size, std::string& out);
bool IsHadamard(uint32_t inputs, size_t offset, std::string_view bytes);

}  // namespace server::vector_sets
