// The stored vectors of one index, numbered without gaps. They lie in blocks of about 64 kB, so
// that growth copies little and a removal gives memory back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace server::vectors {

using Slot = uint32_t;

template <typename T>
size_t HeapBytes(const std::vector<T>& items) {
  return storage::AllocatedSize(items.capacity() * sizeof(T));
}

class Rows {
 public:
  explicit Rows(size_t row_bytes);

  Slot size() const { return size_; }
  size_t memory_bytes() const { return block_bytes_ + HeapBytes(blocks_); }

  // The pointer is valid until the next Push, Pop or Defragment.
  const char* operator[](Slot slot) const {
    return blocks_[slot / per_block_].data() + slot % per_block_ * row_bytes_;
  }
  void Prefetch(Slot slot) const;

  void Push(std::string_view row);
  void Pop();
  void Set(Slot slot, std::string_view row);
  void Swap(Slot a, Slot b);
  void Defragment(Slot slot, storage::Mover& mover);  // Offers the block that begins there.

 private:
  char* At(Slot slot) { return blocks_[slot / per_block_].data() + slot % per_block_ * row_bytes_; }

  size_t row_bytes_;
  Slot per_block_;
  Slot size_ = 0;
  size_t block_bytes_ = 0;
  std::vector<std::vector<char>> blocks_;
};

}  // namespace server::vectors
