// The system's clocks.
#pragma once

#include <cstdint>
#include <ctime>

namespace base {

// Returns 0 if there is no such clock.
inline uint64_t ReadClockNs(clockid_t id) {
  timespec now{};
  (void)clock_gettime(id, &now);
  return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
}

// Counts the time during which the machine is suspended. CLOCK_MONOTONIC does not, and a lease
// would outlive a suspension.
inline uint64_t ReadMonotonicNs() { return ReadClockNs(CLOCK_BOOTTIME); }

// Monotonic, but stops while the machine is suspended. For measuring and limiting work.
inline uint64_t ReadAwakeNs() { return ReadClockNs(CLOCK_MONOTONIC); }
inline uint64_t ReadAwakeMs() { return ReadAwakeNs() / 1'000'000; }

inline int64_t ReadUnixMicros() { return static_cast<int64_t>(ReadClockNs(CLOCK_REALTIME)) / 1000; }
inline int64_t ReadUnixSeconds() { return ReadUnixMicros() / 1'000'000; }

inline uint64_t ReadThreadCpuMicros() { return ReadClockNs(CLOCK_THREAD_CPUTIME_ID) / 1000; }
inline uint64_t ReadProcessCpuMicros() { return ReadClockNs(CLOCK_PROCESS_CPUTIME_ID) / 1000; }

}  // namespace base
