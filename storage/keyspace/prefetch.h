// Prefetches cache lines.
#pragma once

#include <algorithm>
#include <cstddef>

namespace storage {

inline constexpr size_t kCacheLineBytes = 64;

inline void PrefetchLine(const void* address) {
  __builtin_prefetch(address);
  // GCC 12 takes a function that only prefetches for a pure one and drops the calls to it; an asm
  // statement, even an empty one, is a side effect that it must keep.
  asm volatile("");
}

// Only the beginning of a long range. The CPU then continues by itself.
inline void PrefetchBytes(const void* address, size_t size) {
  constexpr size_t kBytesMax = 1024;
  for (size_t at = 0; at < std::min(size, kBytesMax); at += kCacheLineBytes)
    PrefetchLine(static_cast<const char*>(address) + at);
}

}  // namespace storage
