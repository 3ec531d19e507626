// The memory that a simulated process has allocated and not freed.
//
// A block counts with the size that jemalloc would give it, whether or not it has been written. The
// sum therefore depends neither on addresses nor on the real allocator.
#pragma once

#include <cstddef>
#include <cstdint>

namespace sim {

class Heap {
 public:
  Heap() = default;
  ~Heap();
  Heap(const Heap&) = delete;
  Heap& operator=(const Heap&) = delete;

  void Add(const void* block, size_t bytes);
  // Any thread may free a block. One that belongs to no heap is ignored.
  static void Remove(const void* block);

  uint64_t bytes() const { return bytes_; }
  uint64_t peak_bytes() const { return peak_bytes_; }

 private:
  uint64_t bytes_ = 0;
  uint64_t peak_bytes_ = 0;
};

}  // namespace sim
