// The seed of a randomised test: LOOM_SEED if it is set, so that a failure can be replayed.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <random>

namespace tests {

inline uint64_t Seed(uint64_t otherwise) {
  const char* given = std::getenv("LOOM_SEED");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : otherwise;
}

// For a test that must pass with every seed. The nightly tests set LOOM_FRESH_SEEDS.
inline uint64_t Seed() {
  const bool is_fresh = std::getenv("LOOM_FRESH_SEEDS") != nullptr;
  return Seed(is_fresh ? std::random_device{}() : 1);
}

}  // namespace tests
