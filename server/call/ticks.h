// The processor's own counter, for times so short that looking at the clock would cost too much.
#pragma once

#ifdef __x86_64__
#include <x86intrin.h>
#else
#include <ctime>
#endif

#include <cstdint>

namespace server {

// Rises steadily; what a tick is worth, CommandTimer finds out.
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
