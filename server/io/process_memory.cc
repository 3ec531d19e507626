#include "server/io/process_memory.h"

#ifdef LOOM_JEMALLOC
#include <jemalloc/jemalloc.h>
#else
#include <malloc.h>
#endif
#include <unistd.h>

#include <cstring>
#include <fstream>

#include "server/logging/logging.h"

#ifdef LOOM_JEMALLOC
// Freed pages count against a container's limit, and by default stay for ten seconds. The
// environment variable MALLOC_CONF overrides this.
const char* malloc_conf = "dirty_decay_ms:1000";
#endif

namespace server {

uint64_t ResidentBytes() {
  std::ifstream file("/proc/self/statm");
  uint64_t total = 0;
  uint64_t resident = 0;
  file >> total >> resident;
  return resident * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

#ifdef LOOM_JEMALLOC
namespace {

uint64_t ReadStatistic(const char* name) {
  size_t value = 0;
  size_t size = sizeof value;
  mallctl(name, &value, &size, nullptr, 0);
  return value;
}

}  // namespace

std::string_view AllocatorName() { return "jemalloc-" JEMALLOC_VERSION; }

AllocatorMemory ReadAllocatorMemory() {
  uint64_t epoch = 1;
  size_t size = sizeof epoch;
  mallctl("epoch", &epoch, &size, &epoch, size);
  const std::string muzzy = "stats.arenas." + std::to_string(MALLCTL_ARENAS_ALL) + ".pmuzzy";
  return {.allocated = ReadStatistic("stats.allocated"),
          .active = ReadStatistic("stats.active"),
          .resident = ReadStatistic("stats.resident"),
          .muzzy = ReadStatistic(muzzy.c_str()) * ReadStatistic("arenas.page")};
}

void PurgeAllocator() {
  const std::string purge = "arena." + std::to_string(MALLCTL_ARENAS_ALL) + ".purge";
  mallctl(purge.c_str(), nullptr, nullptr, nullptr, 0);
}

void PurgeInBackground() {
  bool on = true;
  if (const int error = mallctl("background_thread", nullptr, nullptr, &on, sizeof on);
      error != 0) {
    logging::Warn("freed memory returns to the system late: {}", std::strerror(error));
  }
}

std::string DescribeAllocator() {
  std::string report;
  malloc_stats_print(
      [](void* to, const char* text) { static_cast<std::string*>(to)->append(text); }, &report,
      nullptr);
  return report;
}
#else
std::string_view AllocatorName() { return "libc"; }

AllocatorMemory ReadAllocatorMemory() {
  const struct mallinfo2 info = mallinfo2();
  const uint64_t allocated = info.uordblks + info.hblkhd;
  return {.allocated = allocated, .active = allocated, .resident = info.arena + info.hblkhd};
}

void PurgeAllocator() { malloc_trim(0); }
void PurgeInBackground() {}  // Not supported by glibc or the sanitizers.

std::string DescribeAllocator() { return "Stats not supported for the current allocator"; }
#endif

}  // namespace server
