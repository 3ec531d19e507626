// The SplitMix64 generator (Steele, Lea and Flood, 2014). It is not cryptographic.
//
// Placement depends on its exact output, so all versions must compute the same values.
#pragma once

#include <cstdint>

namespace base {

// Advances `state` and returns 64 random bits. Any seed works.
constexpr uint64_t NextRandom(uint64_t& state) {
  uint64_t bits = state += 0x9E3779B97F4A7C15u;
  bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9u;
  bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EBu;
  return bits ^ (bits >> 31);
}

// Hashes an integer.
constexpr uint64_t MixBits(uint64_t value) { return NextRandom(value); }

}  // namespace base
