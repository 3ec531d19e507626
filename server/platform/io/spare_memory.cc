#include "server/platform/io/spare_memory.h"

#ifdef LOOM_JEMALLOC
#include <jemalloc/jemalloc.h>
#endif
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "server/platform/io/control_group.h"
#include "server/platform/io/process_memory.h"

namespace server {
namespace {

// Without a limit the file says "max", or does not exist.
uint64_t LimitIn(const std::filesystem::path& path) {
  uint64_t bytes = 0;
  return std::ifstream(path) >> bytes ? bytes : UINT64_MAX;
}

uint64_t ResourceLimit(decltype(RLIMIT_AS) resource) {
  rlimit limit{};
  return getrlimit(resource, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

uint64_t Remainder(uint64_t whole, uint64_t part) { return whole - std::min(whole, part); }

uint64_t MappedBytesMax() { return std::min(ResourceLimit(RLIMIT_AS), ResourceLimit(RLIMIT_DATA)); }

#ifdef LOOM_JEMALLOC
// jemalloc normally reserves ever larger ranges of addresses and never returns one, which exhausts
// a limited address space early. It reads its options at the first allocation, before main.
void ReturnAddressesIfLimited(int /*count*/, char** /*arguments*/, char** /*environment*/) {
  if (MappedBytesMax() != RLIM_INFINITY) malloc_conf = "retain:false";
}
[[gnu::used, gnu::section(".preinit_array")]] constexpr auto kAtStart = ReturnAddressesIfLimited;
#endif

}  // namespace

uint64_t SpareBytesBelow(uint64_t limit, bool purges) {
  constexpr uint64_t kMappedMarginBytes = 32
                                          << 20;  // The allocator maps more than it is asked for.
  if (purges) PurgeAllocator();
  const uint64_t spare_bytes = Remainder(limit, ResidentBytes());
  const uint64_t mapped_bytes_max = MappedBytesMax();
  if (mapped_bytes_max == RLIM_INFINITY) return spare_bytes;
  uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  const uint64_t mapped_bytes = pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return std::min(spare_bytes, Remainder(mapped_bytes_max, mapped_bytes + kMappedMarginBytes));
}

uint64_t MachineMemoryBytes() {
  return static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
}

uint64_t ContainerMemoryBytes() {
  const uint64_t bytes = ControlGroupBytesMax("/");
  return bytes < MachineMemoryBytes() ? bytes : 0;
}

uint64_t ControlGroupBytesMax(const std::filesystem::path& root) {
  uint64_t lowest = UINT64_MAX;
  for (const std::filesystem::path& folder : ControlGroupFolders(root, "memory")) {
    for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"})
      lowest = std::min(lowest, LimitIn(folder / file));
  }
  return lowest;
}

}  // namespace server
