// What this process has of the machine's memory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace server {

struct AllocatorMemory {
  uint64_t allocated = 0;  // To the program.
  uint64_t active = 0;     // The pages that hold some of that.
  uint64_t resident = 0;   // Those, and others that it keeps for later.
};

uint64_t ResidentBytes();
AllocatorMemory ReadAllocatorMemory();
std::string_view AllocatorName();
void PurgeAllocator();  // Gives the system what is kept for later.
// From now on that happens by itself some seconds after memory was freed, also when nothing is
// allocated any more. Starts threads, which no fork takes along.
void PurgeInBackground();
std::string DescribeAllocator();  // Its own report.

}  // namespace server
