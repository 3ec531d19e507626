// The memory usage of this process.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>

namespace server {

struct AllocatorMemory {
  uint64_t allocated = 0;  // In use by the program.
  uint64_t active = 0;     // Pages that hold allocations.
  uint64_t resident = 0;   // Active pages, and pages kept for reuse.
  uint64_t muzzy = 0;      // Unused pages that the kernel may take back at any time.
  uint64_t dirty = 0;      // Unused pages that count as resident until they are purged.
  uint64_t padding = 0;    // A part of `active`: jemalloc adds a page to each large allocation.
};

// Includes the program's code, although the kernel could drop those pages. If keys took that
// memory, a full store would lose its room for work when the code runs again.
uint64_t ResidentBytes();
AllocatorMemory ReadAllocatorMemory();
std::string_view AllocatorName();
void PurgeAllocator();  // Returns unused pages to the system.
// Purges automatically a few seconds after memory is freed, even in an idle process. It starts
// threads, which do not survive a fork.
void PurgeInBackground();
// The calling thread allocates a little slower from then on, but keeps no free memory for itself.
void DropThreadCache();
// Turns the ranges of the heap whose pages are all resident into huge pages, which therefore costs
// no memory. It blocks. It has no effect if the system has turned them off, or before Linux 6.1.
void MakeHugePages(const std::stop_token& stop);
std::string DescribeAllocator();  // Returns the allocator's own report.

// Finds the allocations that are worth moving. Redis adds a function for this to its own copy of
// jemalloc. Debian's jemalloc lacks that function, so this class asks
// experimental.utilization.query.
//
// While it lives, the calling thread has no cache of allocations, so a copy fills a hole in another
// slab, and the original's memory is free at once. Containers can therefore move with plain malloc
// and new.
class SparseSlabs {
 public:
  SparseSlabs();
  ~SparseSlabs();
  SparseSlabs(const SparseSlabs&) = delete;
  SparseSlabs& operator=(const SparseSlabs&) = delete;

  // Whether the allocation is in a slab that should be emptied. Always true without jemalloc,
  // so that a sanitizer finds every pointer that outlives a move.
  bool Contain(const void* allocation) const;

 private:
  // With jemalloc.
  [[maybe_unused]] std::array<size_t, 3> query_{};  // The allocator's number for the query's name.
  [[maybe_unused]] bool can_query_ = false;
  [[maybe_unused]] bool had_cache_ = false;
  // Without it.
  [[maybe_unused]] mutable uint64_t selected_ = 0;
};

}  // namespace server
