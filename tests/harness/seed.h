// The seed of a randomised test: LOOM_SEED if it is set, so that a failure can be replayed.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <random>

namespace tests {

inline uint64_t Seed(uint64_t otherwise = std::random_device{}()) {
  const char* given = std::getenv("LOOM_SEED");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : otherwise;
}

}  // namespace tests
