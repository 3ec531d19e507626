// Puts large buffers on huge pages. A 50 MB value passes through a dozen buffers in a cluster, and
// each costs a page fault per 4 KB. That takes longer than the copy, and long enough for peers to
// suspect the node. Small buffers keep normal pages, because finding a free huge page can be slow.
#include <sys/mman.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>

namespace {

constexpr size_t kLargePageBytes = 2 << 20;
constexpr size_t kLargeBytes = 2 * kLargePageBytes;

void WantLargePages(void* memory, size_t bytes) {
  const auto begin = reinterpret_cast<uintptr_t>(memory);
  const uintptr_t first = (begin + kLargePageBytes - 1) & ~(kLargePageBytes - 1);
  const uintptr_t end = (begin + bytes) & ~(kLargePageBytes - 1);
  if (first < end) (void)madvise(reinterpret_cast<void*>(first), end - first, MADV_HUGEPAGE);
}

}  // namespace

// Strings and vectors allocate here. The existing operator delete still frees the memory.
void* operator new(size_t bytes) {
  void* memory = std::malloc(bytes);
  if (memory == nullptr) throw std::bad_alloc();
  if (bytes >= kLargeBytes) [[unlikely]]
    WantLargePages(memory, bytes);
  return memory;
}
