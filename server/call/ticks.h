// The CPU's time stamp counter, for intervals so short that reading the clock would cost too much.
#pragma once

#ifdef __x86_64__
#include <x86intrin.h>
#else
#include <ctime>
#endif

#include <cstdint>

namespace server {

// Monotonic. CommandTimer calibrates the length of a tick.
inline uint64_t ReadTicks() {
#ifdef __x86_64__
  return __rdtsc();
#else
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
#endif
}

}  // namespace server
