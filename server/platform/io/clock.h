// The system's clocks.
#pragma once

#include <cstdint>
#include <ctime>

namespace server {

// Counts the time during which the machine is suspended. CLOCK_MONOTONIC does not, and a lease
// would outlive a suspension.
inline uint64_t ReadMonotonicNs() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
}

inline int64_t ReadUnixMicros() {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  return static_cast<int64_t>(now.tv_sec) * 1'000'000 + now.tv_nsec / 1000;
}

}  // namespace server
