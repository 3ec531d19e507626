// Shifts a node's clocks. tests/run campaign and integration tests preload it.
//
// The file LOOM_CRASH_CLOCK holds two int64 values in nanoseconds: the wall clock's offset, and the
// time spent suspended. It is mapped, so changes apply at once. CLOCK_BOOTTIME counts suspended
// time, and CLOCK_MONOTONIC does not. Sanitizers and allocators read clocks early, so nothing here
// allocates.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

constexpr int64_t kSecondNs = 1'000'000'000;

struct Offsets {
  std::atomic<int64_t> wall_ns;
  std::atomic<int64_t> suspended_ns;
  std::atomic<int64_t> stopped_ns;
};

const Offsets* MapOffsets() {
  const char* path = getenv("LOOM_CRASH_CLOCK");
  const int fd = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return nullptr;
  void* mapped = mmap(nullptr, sizeof(Offsets), PROT_READ, MAP_SHARED, fd, 0);
  close(fd);
  return mapped == MAP_FAILED ? nullptr : static_cast<const Offsets*>(mapped);
}

int64_t OffsetNs(clockid_t clock) {
  static const Offsets* const kOffsets = MapOffsets();
  if (kOffsets == nullptr) return 0;
  switch (clock) {
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
      return kOffsets->wall_ns.load(std::memory_order_relaxed);
    case CLOCK_MONOTONIC:
    case CLOCK_MONOTONIC_COARSE:
    case CLOCK_MONOTONIC_RAW:
      return -kOffsets->suspended_ns.load(std::memory_order_relaxed) -
             kOffsets->stopped_ns.load(std::memory_order_relaxed);
    case CLOCK_BOOTTIME:
      return -kOffsets->stopped_ns.load(std::memory_order_relaxed);
    default:
      return 0;
  }
}

timespec Shifted(const timespec& time, int64_t offset_ns) {
  const int64_t ns = time.tv_sec * kSecondNs + time.tv_nsec + offset_ns;
  return {.tv_sec = ns / kSecondNs, .tv_nsec = ns % kSecondNs};
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const long result = syscall(SYS_clock_gettime, clock, time);
  if (result != 0) return static_cast<int>(result);
  *time = Shifted(*time, OffsetNs(clock));
  return 0;
}

int gettimeofday(timeval* time, void* /*zone*/) noexcept {
  timespec now = {};
  clock_gettime(CLOCK_REALTIME, &now);
  *time = {.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
  return 0;
}

time_t time(time_t* out) noexcept {
  timespec now = {};
  clock_gettime(CLOCK_REALTIME, &now);
  if (out != nullptr) *out = now.tv_sec;
  return now.tv_sec;
}

// Converts a deadline from the shifted wall clock to the kernel's real one. Only wall clocks reach
// billions of seconds, so smaller deadlines are monotonic and stay unchanged.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  using Function = int (*)(pthread_cond_t*, pthread_mutex_t*, const timespec*);
  static const auto kReal = reinterpret_cast<Function>(dlsym(RTLD_NEXT, "pthread_cond_timedwait"));
  if (deadline->tv_sec < kSecondNs) return kReal(condition, mutex, deadline);
  const timespec shifted = Shifted(*deadline, -OffsetNs(CLOCK_REALTIME));
  return kReal(condition, mutex, &shifted);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* deadline) {
  using Function = int (*)(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*);
  static const auto kReal = reinterpret_cast<Function>(dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  const timespec shifted = Shifted(*deadline, -OffsetNs(clock));
  return kReal(condition, mutex, clock, &shifted);
}

}  // extern "C"
