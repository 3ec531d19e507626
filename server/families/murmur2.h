// Austin Appleby's 32-bit MurmurHash2, which is in the public domain. Sketches in RDB files depend
// on its exact output.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/little_endian.h"

namespace server {

inline uint32_t Murmur2(std::string_view bytes, uint32_t seed) {
  constexpr uint32_t kMultiplier = 0x5bd1e995;
  uint32_t hash = seed ^ static_cast<uint32_t>(bytes.size());
  for (; bytes.size() >= 4; bytes.remove_prefix(4)) {
    const uint32_t word = base::GetInteger<uint32_t>(bytes.data()) * kMultiplier;
    hash = (hash * kMultiplier) ^ ((word ^ (word >> 24)) * kMultiplier);
  }
  if (!bytes.empty()) {
    uint32_t tail = 0;
    std::memcpy(&tail, bytes.data(), bytes.size());
    hash = (hash ^ tail) * kMultiplier;
  }
  hash = (hash ^ (hash >> 13)) * kMultiplier;
  return hash ^ (hash >> 15);
}

}  // namespace server
