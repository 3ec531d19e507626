// Distinct integers in order, in one array of 1 to 8 bytes each, as wide as the widest needs.
#pragma once

#include <cstdint>

#include "storage/types/element_buffer.h"

namespace storage {

class IntSet {
 public:
  explicit IntSet(uint32_t seed) : buffer_(WordTag::kIntegers, seed) {}

  bool Add(int64_t value);     // True if it is new.
  bool Remove(int64_t value);  // True if it was there.
  bool Contains(int64_t value) const;
  int64_t At(size_t index) const;
  size_t size() const { return buffer_.count(); }
  uint32_t seed() const { return *buffer_.seed(); }
  size_t memory_bytes() const { return buffer_.memory_bytes(); }
  void CopyFrom(const IntSet& other) { buffer_ = other.buffer_.Clone(); }
  void Defragment(Mover& mover) { buffer_.Defragment(mover); }

 private:
  ElementBuffer buffer_;
};

}  // namespace storage
