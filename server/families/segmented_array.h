// An array that grows and shrinks at its end, and moves at most one segment when it does. Unlike
// std::deque, it is small while it has few items, and knows its memory.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace server {

template <typename T>
class SegmentedArray {
 public:
  size_t size() const { return size_; }
  T& operator[](size_t index) { return segments_[index / kItems][index % kItems]; }
  const T& operator[](size_t index) const { return segments_[index / kItems][index % kItems]; }
  T& back() { return segments_.back().back(); }

  // These three invalidate references.
  void Push(T item) {
    if (size_++ % kItems == 0) segments_.emplace_back();
    std::vector<T>& last = segments_.back();
    if (last.size() == last.capacity()) {
      const size_t wanted = last.size() + size_ / 8 + 1;
      last.reserve(std::min(kItems, storage::AllocatedSize(wanted * sizeof(T)) / sizeof(T)));
    }
    last.push_back(std::move(item));
  }
  void Pop() {
    segments_.back().pop_back();
    if (--size_ % kItems == 0) return segments_.pop_back();
    if (segments_.back().capacity() > 2 * size_ + 4) ShrinkToFit();
  }
  void ShrinkToFit() {
    if (size_ > 0) segments_.back().shrink_to_fit();
  }

  // Offers the arrays that begin with this item. It invalidates references too.
  void Defragment(size_t index, storage::Mover& mover) {
    if (index == 0) mover.Elements(segments_);
    if (index % kItems == 0) mover.Elements(segments_[index / kItems]);
  }

  size_t memory_bytes() const {
    const size_t table = storage::AllocatedSize(segments_.capacity() * sizeof(std::vector<T>));
    if (size_ == 0) return table;
    return table + (segments_.size() - 1) * storage::AllocatedSize(kItems * sizeof(T)) +
           storage::AllocatedSize(segments_.back().capacity() * sizeof(T));
  }

 private:
  static constexpr size_t kItems = 4096;  // Of a segment.

  std::vector<std::vector<T>> segments_;
  size_t size_ = 0;
};

}  // namespace server
