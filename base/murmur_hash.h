// MurmurHash2 by Austin Appleby (public domain). Redis's formats of HyperLogLogs, filters and
// sketches depend on it.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/little_endian.h"

namespace base {

inline uint32_t MurmurHash2(std::string_view bytes, uint32_t seed) {
  constexpr uint32_t kFactor = 0x5bd1e995;
  uint32_t hash = seed ^ static_cast<uint32_t>(bytes.size());
  for (; bytes.size() >= 4; bytes.remove_prefix(4)) {
    const uint32_t word = GetInteger<uint32_t>(bytes.data()) * kFactor;
    hash = (hash * kFactor) ^ ((word ^ (word >> 24)) * kFactor);
  }
  if (!bytes.empty()) {
    uint32_t rest = 0;
    std::memcpy(&rest, bytes.data(), bytes.size());
    hash = (hash ^ rest) * kFactor;
  }
  hash = (hash ^ (hash >> 13)) * kFactor;
  return hash ^ (hash >> 15);
}

inline uint64_t MurmurHash64A(std::string_view bytes, uint64_t seed) {
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  uint64_t hash = seed ^ (bytes.size() * kFactor);
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    const uint64_t word = GetInteger<uint64_t>(bytes.data()) * kFactor;
    hash = (hash ^ ((word ^ (word >> 47)) * kFactor)) * kFactor;
  }
  if (!bytes.empty()) {
    uint64_t rest = 0;
    std::memcpy(&rest, bytes.data(), bytes.size());
    hash = (hash ^ rest) * kFactor;
  }
  hash = (hash ^ (hash >> 47)) * kFactor;
  return hash ^ (hash >> 47);
}

}  // namespace base
