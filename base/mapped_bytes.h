// Counts the memory that the process maps for data, which the allocator's statistics leave out.
// Like those statistics, it is global, because any thread frees such memory.
#pragma once

#include <atomic>
#include <cstdint>

namespace base {

inline std::atomic<uint64_t>& MappedDataBytes() {
  static constinit std::atomic<uint64_t> bytes = 0;
  return bytes;
}

}  // namespace base
