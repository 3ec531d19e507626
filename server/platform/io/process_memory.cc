#include "server/platform/io/process_memory.h"

#ifdef LOOM_JEMALLOC
#include <jemalloc/jemalloc.h>
#else
#include <malloc.h>
#endif
#include <fcntl.h>
#include <linux/mman.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>
#include <vector>

#include "base/mapped_bytes.h"
#include "base/parse_number.h"
#include "server/platform/logging/logging.h"

#ifdef LOOM_JEMALLOC
// Freed pages count against a container's limit, and by default stay for ten seconds. The
// environment variable MALLOC_CONF overrides this.
//
// A slab has 128 bytes of metadata, which is 3 % of the single 4 KiB page that these sizes get.
const char* malloc_conf =
#ifdef __x86_64__
    "slab_sizes:64-64:4|128-128:4|256-256:4|512-512:4|1024-1024:4|2048-2048:4|4096-4096:4,"
#endif
    "dirty_decay_ms:1000";
#endif

namespace server {

// A node with a memory limit calls this in each tick, where opening the file would cost the most.
uint64_t ResidentBytes() {
  static std::atomic<int> file = -1;
  if (int none = file; none < 0) {
    const int opened = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (!file.compare_exchange_strong(none, opened)) close(opened);
  }
  std::array<char, 128> text;
  const ssize_t size = pread(file, text.data(), text.size(), 0);
  std::string_view pages(text.data(), static_cast<size_t>(std::max<ssize_t>(size, 0)));
  pages.remove_prefix(pages.find(' ') + 1);  // The resident ones follow the mapped ones.
  const auto resident = base::ParseNumber<uint64_t>(pages.substr(0, pages.find(' ')));
  if (!resident) return ReadAllocatorMemory().resident;  // No descriptor is free.
  return *resident * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

#ifdef LOOM_JEMALLOC
namespace {

uint64_t ReadStatistic(const char* name) {
  size_t value = 0;
  size_t size = sizeof value;
  mallctl(name, &value, &size, nullptr, 0);
  return value;
}

struct AddressRange {
  uintptr_t begin = 0;
  uintptr_t end = 0;
};

std::vector<AddressRange> AnonymousMappings() {
  std::vector<AddressRange> ranges;
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    if (!line.ends_with(" rw-p 00000000 00:00 0 ")) continue;
    AddressRange& range = ranges.emplace_back();
    char dash = 0;
    std::istringstream(line) >> std::hex >> range.begin >> dash >> range.end;
  }
  return ranges;
}

}  // namespace

std::string_view AllocatorName() { return "jemalloc-" JEMALLOC_VERSION; }

AllocatorMemory ReadAllocatorMemory() {
  uint64_t epoch = 1;
  size_t size = sizeof epoch;
  mallctl("epoch", &epoch, &size, &epoch, size);
  const std::string arenas = "stats.arenas." + std::to_string(MALLCTL_ARENAS_ALL);
  const uint64_t page_bytes = ReadStatistic("arenas.page");
  const uint64_t mapped = base::MappedDataBytes();
  const uint64_t large = ReadStatistic((arenas + ".large.nmalloc").c_str()) -
                         ReadStatistic((arenas + ".large.ndalloc").c_str());
  return {.allocated = ReadStatistic("stats.allocated") + mapped,
          .active = ReadStatistic("stats.active") + mapped,
          .resident = ReadStatistic("stats.resident") + mapped,
          .muzzy = ReadStatistic((arenas + ".pmuzzy").c_str()) * page_bytes,
          .dirty = ReadStatistic((arenas + ".pdirty").c_str()) * page_bytes,
          .padding = large * page_bytes};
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

void DropThreadCache() {
  bool off = false;
  mallctl("thread.tcache.enabled", nullptr, nullptr, &off, sizeof off);
}

void MakeHugePages(const std::stop_token& stop) {
  std::string choices;  // MADV_COLLAPSE would ignore the one in brackets.
  std::getline(std::ifstream("/sys/kernel/mm/transparent_hugepage/enabled"), choices);
  if (choices.contains("[never]")) return;
  const auto page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  std::vector<unsigned char> pages(page_bytes / sizeof(uint64_t));  // Those of one page table.
  const size_t huge_bytes = pages.size() * page_bytes;
  const auto is_resident = [](unsigned char page) { return (page & 1) != 0; };
  for (const auto [begin, end] : AnonymousMappings()) {
    for (uintptr_t at = (begin + huge_bytes - 1) / huge_bytes * huge_bytes;
         at + huge_bytes <= end && !stop.stop_requested(); at += huge_bytes) {
      void* const range = reinterpret_cast<void*>(at);
      if (mincore(range, huge_bytes, pages.data()) == 0 && std::ranges::all_of(pages, is_resident))
        madvise(range, huge_bytes, MADV_COLLAPSE);
    }
  }
}

std::string DescribeAllocator() {
  std::string report;
  malloc_stats_print(
      [](void* to, const char* text) { static_cast<std::string*>(to)->append(text); }, &report,
      nullptr);
  return report;
}

SparseSlabs::SparseSlabs() {
  size_t parts = query_.size();
  can_query_ = mallctlnametomib("experimental.utilization.query", query_.data(), &parts) == 0;
  bool off = false;
  size_t size = sizeof had_cache_;
  mallctl("thread.tcache.enabled", &had_cache_, &size, &off, sizeof off);
}

SparseSlabs::~SparseSlabs() {
  mallctl("thread.tcache.enabled", nullptr, nullptr, &had_cache_, sizeof had_cache_);
}

bool SparseSlabs::Contain(const void* allocation) const {
  // The query's result. A bin is all slabs of one size class in one arena.
  struct {
    uintptr_t current_slab;  // The bin's next allocation comes from it.
    size_t free_regions;
    size_t regions;
    size_t slab_bytes;
    size_t bin_free_regions;
    size_t bin_regions;
  } use{};
  size_t size = sizeof use;
  if (!can_query_ ||
      mallctlbymib(query_.data(), query_.size(), &use, &size, &allocation, sizeof allocation) != 0)
    return false;
  const bool is_current =
      reinterpret_cast<uintptr_t>(allocation) - use.current_slab < use.slab_bytes;
  if (use.free_regions == 0 || is_current) return false;
  // A nearly full bin has no slab to gain, or too few for the work.
  if (use.bin_free_regions < std::max(use.regions, use.bin_regions / 64)) return false;
  // Slabs with half of the average share of holes count, or evenly used ones would never empty.
  return 2 * use.free_regions * use.bin_regions >= use.bin_free_regions * use.regions;
}
#else
std::string_view AllocatorName() { return "libc"; }

AllocatorMemory ReadAllocatorMemory() {
  const struct mallinfo2 info = mallinfo2();
  const uint64_t mapped = base::MappedDataBytes();
  const uint64_t allocated = info.uordblks + info.hblkhd + mapped;
  return {
      .allocated = allocated, .active = allocated, .resident = info.arena + info.hblkhd + mapped};
}

void PurgeAllocator() { malloc_trim(0); }
void PurgeInBackground() {}  // Not supported by glibc or the sanitizers.
void DropThreadCache() {}
void MakeHugePages(const std::stop_token& /*stop*/) {}  // A sanitizer maps terabytes.

std::string DescribeAllocator() { return "Stats not supported for the current allocator"; }

SparseSlabs::SparseSlabs() = default;

// Tells tests/run sanitize that values have moved. INFO cannot, once a test has killed the
// server.
SparseSlabs::~SparseSlabs() {
  const char* path = std::getenv("LOOM_MOVES_FILE");
  if (path != nullptr && selected_ != 0) std::ofstream(path, std::ios::app) << selected_ << '\n';
}

bool SparseSlabs::Contain(const void* /*allocation*/) const {
  ++selected_;
  return true;
}
#endif

}  // namespace server
