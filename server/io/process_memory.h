// The memory usage of this process.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace server {

struct AllocatorMemory {
  uint64_t allocated = 0;  // In use by the program.
  uint64_t active = 0;     // Pages that hold allocations.
  uint64_t resident = 0;   // Active pages, and pages kept for reuse.
  uint64_t muzzy = 0;      // Unused pages that the kernel may take back at any time.
};

uint64_t ResidentBytes();
AllocatorMemory ReadAllocatorMemory();
std::string_view AllocatorName();
void PurgeAllocator();  // Returns unused pages to the system.
// Purges automatically a few seconds after memory is freed, even in an idle process. It starts
// threads, which do not survive a fork.
void PurgeInBackground();
std::string DescribeAllocator();  // Returns the allocator's own report.

}  // namespace server
