// Collections encode themselves in parts, so that a checkpoint can pause within a large one.
//
// `EncodePart(cursor, out)` appends the part at `cursor`, which is 0 for the first. It returns the
// next cursor, or 0 after the last part. The collection must not change between two parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace storage {

inline constexpr size_t kElementsPerPart = 128;

template <typename Collection>
void EncodeAllParts(const Collection& collection, std::string& out) {
  uint64_t cursor = 0;
  do {
    cursor = collection.EncodePart(cursor, out);
  } while (cursor != 0);
}

}  // namespace storage
