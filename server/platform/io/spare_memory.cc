#include "server/platform/io/spare_memory.h"

#ifdef LOOM_JEMALLOC
#include <jemalloc/jemalloc.h>
#endif
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <mutex>

#include "base/clock.h"
#include "server/platform/io/container_account.h"
#include "server/platform/io/process_memory.h"

namespace server {
namespace {

uint64_t ResourceLimit(decltype(RLIMIT_AS) resource) {
  rlimit limit{};
  return getrlimit(resource, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

uint64_t Remainder(uint64_t whole, uint64_t part) { return whole - std::min(whole, part); }

uint64_t MappedBytesMax() { return std::min(ResourceLimit(RLIMIT_AS), ResourceLimit(RLIMIT_DATA)); }

ContainerAccount AccountYoungerThan(uint64_t age_ms) {
  constexpr uint64_t kFindEveryMs = 2000;  // A container can be resized.
  struct Recent {
    std::mutex mutex;
    uint64_t read_ms = 0;
    MemoryGroup group;
    bool is_container = false;
    ContainerAccount account;
  };
  static Recent& recent = *new Recent;  // A thread may still ask while the process exits.
  const std::lock_guard lock(recent.mutex);
  const uint64_t now_ms = base::ReadAwakeMs();
  if (now_ms - recent.read_ms < age_ms) return recent.account;
  if (now_ms / kFindEveryMs != recent.read_ms / kFindEveryMs) {
    recent.group = FindMemoryGroup("/");
    recent.is_container = recent.group.limit_bytes < MachineMemoryBytes();
  }
  recent.read_ms = now_ms;
  recent.account =
      recent.is_container ? ReadContainerAccount("/", recent.group) : ContainerAccount();
  return recent.account;
}

#ifdef LOOM_JEMALLOC
// jemalloc normally reserves ever larger ranges of addresses and never returns one, which exhausts
// a limited address space early. It reads its options at the first allocation, before main.
void ReturnAddressesIfLimited(int /*count*/, char** /*arguments*/, char** /*environment*/) {
  if (MappedBytesMax() != RLIM_INFINITY) malloc_conf = "retain:false";
}
[[gnu::used, gnu::section(".preinit_array")]] constexpr auto kAtStart = ReturnAddressesIfLimited;
#endif

}  // namespace

bool AreAddressesLimited() { return MappedBytesMax() != RLIM_INFINITY; }

uint64_t SpareBytesBelow(uint64_t limit, bool purges) {
  constexpr uint64_t kMappedMarginBytes = 32
                                          << 20;  // The allocator maps more than it is asked for.
  if (purges) PurgeAllocator();
  const uint64_t spare_bytes =
      Remainder(limit, ResidentBytes() + RecentContainerAccount().ChargeAgainst(limit));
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
  const uint64_t bytes = FindMemoryGroup("/").limit_bytes;
  return bytes < MachineMemoryBytes() ? bytes : 0;
}

ContainerAccount RecentContainerAccount() { return AccountYoungerThan(/*age_ms=*/20); }

uint64_t ContainerBytesForFiles() {
  const ContainerAccount account = AccountYoungerThan(/*age_ms=*/1);
  if (account.limit_bytes == 0) return UINT64_MAX;
  return Remainder(account.limit_bytes / 32 * 31, ResidentBytes() + account.sum());
}

}  // namespace server
