// How vectors of one dimension and precision are stored, and the cosine distance between them.
//
// A stored vector is a row, little-endian:
//   components of the unit vector | length of the original f32 | largest component f32 (kInt8 only)
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/families/vectors/kernels.h"

namespace server::vectors {

// The numbers are stored in checkpoints and RDB files.
enum class Precision : uint8_t { kFloat32 = 0, kInt8 = 1, kBit = 2 };

inline constexpr uint32_t kDimensionsMax = 65536;

class Space {
 public:
  Space(Precision precision, uint32_t dimensions);

  Precision precision() const { return precision_; }
  uint32_t dimensions() const { return dimensions_; }
  size_t component_bytes() const { return component_bytes_; }  // Of all components together.
  size_t row_bytes() const { return component_bytes_ + 8; }

  // Returns the same row on every machine, or nullopt if the vector's length is not finite.
  std::optional<std::string> Encode(std::span<const float> vector) const;
  std::vector<float> Decode(const char* row) const;  // Bits become 1 and -1.
  float Length(const char* row) const;
  float Range(const char* row) const;

  // From 0 for the same direction to 2 for the opposite one, whatever bytes the rows hold.
  float Distance(const char* a, const char* b) const;

 private:
  Precision precision_;
  uint32_t dimensions_;
  size_t component_bytes_;
  Kernels kernels_;
};

}  // namespace server::vectors
