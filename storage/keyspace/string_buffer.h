// The memory of a string that is not stored in its item. A huge buffer is a mapping of its own, so
// that it grows without a copy. jemalloc's realloc would hold the string twice.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdlib>

#include "storage/keyspace/allocation.h"

namespace storage {

inline constexpr size_t kHeapStringBytesMax = 8 << 20;

constexpr bool IsMappedBuffer(size_t capacity) { return capacity > kHeapStringBytesMax; }

constexpr size_t BufferCapacity(size_t size) {
  constexpr size_t kStepBytes = 256 << 10;
  return IsMappedBuffer(size) ? (size + kStepBytes - 1) & ~(kStepBytes - 1) : AllocationBytes(size);
}

// A buffer on the heap grows by half, so that appending n bytes one by one copies O(n) bytes.
constexpr size_t GrownCapacity(size_t size) {
  return BufferCapacity(std::max(size, std::min(size + size / 2, kHeapStringBytesMax)));
}

// The kernel provides large zeroed blocks lazily, so a SETBIT far beyond the end of a value does
// not stall the thread.
inline char* AllocateBuffer(size_t bytes, bool zeros = false) {
  constexpr size_t kPageBytes = 4096;
  void* memory = nullptr;
  if (zeros) {
    memory = std::calloc(1, bytes);
  } else if (bytes >= 4 * kPageBytes && bytes % kPageBytes == 0) {
    memory = std::aligned_alloc(kPageBytes, bytes);  // jemalloc would begin within a page.
  } else {
    memory = std::malloc(bytes);
  }
  if (memory == nullptr) std::abort();  // No correct reply is possible without memory.
  return static_cast<char*>(memory);
}

// The new bytes are zero, and the kernel provides them lazily.
char* MapBuffer(size_t capacity);
char* RemapBuffer(char* buffer, size_t capacity, size_t new_capacity);
void UnmapBuffer(char* buffer, size_t capacity);

}  // namespace storage
