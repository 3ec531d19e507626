// A memory resource that counts the bytes of one object's containers, so that their size is known
// without a walk.
#pragma once

#include <cstdlib>
#include <memory_resource>

#include "storage/types/size_class.h"

namespace storage {

class CountedMemory : public std::pmr::memory_resource {
 public:
  size_t bytes() const { return bytes_; }  // As the allocator rounds them.

 private:
  void* do_allocate(size_t bytes, size_t /*alignment*/) override {
    void* memory = std::malloc(bytes);    // No user needs over-aligned types.
    if (memory == nullptr) std::abort();  // No correct reply is possible without memory.
    bytes_ += AllocatedSize(bytes);
    return memory;
  }
  void do_deallocate(void* memory, size_t bytes, size_t /*alignment*/) override {
    bytes_ -= AllocatedSize(bytes);
    std::free(memory);
  }
  bool do_is_equal(const std::pmr::memory_resource& other) const noexcept override {
    return this == &other;
  }

  size_t bytes_ = 0;
};

}  // namespace storage
