// How vectors of one dimension and precision are stored, and the distance between them.
//
// A stored vector is a row, little-endian:
//   components of the unit vector | length of the original f32 | largest component f32 (kInt8 only)
// Only kCosine divides a vector by its length. The other metrics store it as it is, with length 1.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/families/vectors/graph/kernels.h"

namespace server::vectors {

// The numbers are stored in checkpoints and RDB files.
enum class Precision : uint8_t { kFloat32 = 0, kInt8 = 1, kBit = 2 };

enum class Metric : uint8_t { kCosine, kL2, kInnerProduct };

inline constexpr uint32_t kDimensionsMax = 65536;

class Space {
 public:
  // Metrics other than kCosine need kFloat32.
  Space(Precision precision, uint32_t dimensions, Metric metric = Metric::kCosine);

  Precision precision() const { return precision_; }
  uint32_t dimensions() const { return dimensions_; }
  size_t component_bytes() const { return component_bytes_; }  // Of all components together.
  size_t row_bytes() const { return component_bytes_ + 8; }

  // Returns the same row on every machine, or nullopt if the vector's length is not finite.
  std::optional<std::string> Encode(std::span<const float> vector) const;
  std::vector<float> Decode(const char* row) const;  // Bits become 1 and -1.
  float Length(const char* row) const;
  float Range(const char* row) const;

  // Returns 1 - cosine (from 0 to 2, and 1 for a zero vector), the squared Euclidean distance, or
  // 1 - the dot product. The last two may be infinite. It is never NaN, whatever the rows hold.
  float Distance(const char* a, const char* b) const;

  // The distance by which a graph chooses its links. It is 0 only for rows that no query can tell
  // apart, and positive otherwise. For kInnerProduct it is the one of kL2, because the longest
  // vectors would otherwise be the nearest neighbors of all others.
  float LinkDistance(const char* a, const char* b) const;

 private:
  float SquaredDistance(const char* a, const char* b) const;

  Precision precision_;
  Metric metric_;
  uint32_t dimensions_;
  size_t component_bytes_;
  Kernels kernels_;
};

}  // namespace server::vectors
