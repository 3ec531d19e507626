// The fields and values of a small hash, in one allocation:
//
//   seed u32 | pairs varint | bytes of the elements varint | field | value | field | value ...
//
// The elements are those of Packed without `back`, because a hash is only read forwards. The
// allocation is always the smallest size class that fits, so no capacity is stored. The seed is
// kept for the conversion to a table.
//
// A PackedPairs is a short-lived view that does not own the block. A change may move the block and
// invalidates all positions: the owner stores block() afterwards, and frees it with std::free.
#pragma once

#include <cstdint>
#include <string>

#include "base/little_endian.h"
#include "storage/types/packed.h"
#include "storage/types/size_class.h"
#include "storage/types/varint.h"

namespace storage {

class PackedPairs {
 public:
  using Position = Packed::Position;

  static char* NewBlock(uint32_t seed);
  explicit PackedPairs(char* block) : block_(block) {
    begin_ = GetVarint(GetVarint(block + sizeof(uint32_t), count_), bytes_);
  }

  char* block() const { return block_; }
  uint32_t seed() const { return base::GetInteger<uint32_t>(block_); }
  size_t count() const { return count_; }
  size_t memory_bytes() const { return AllocatedSize(static_cast<size_t>(end() - block_)); }

  Position begin() const { return begin_; }
  Position end() const { return begin_ + bytes_; }
  static Position Next(Position element) {
    // Short strings dominate a search. Their own branch keeps the dependency chain short.
    const size_t first = static_cast<uint8_t>(*element);
    if (first >= 0x80 && first < 0xc0) [[likely]]
      return element + (first - 0x7f);
    return element + Packed::SizeWithoutBack(element);
  }
  // Returns the position of the field, or null.
  Position Find(const PackedElement& field) const {
    for (Position at = begin(), last = end(); at != last; at = Next(Next(at))) {
      if (field.Equals(at)) return at;
    }
    return nullptr;
  }

  void Append(const PackedElement& field, const PackedElement& value);
  void ReplaceValue(Position field, const PackedElement& value);
  void Erase(Position field);

  // Convert from and to the bytes of a Packed, which is the format of checkpoints.
  void Assign(const Packed& packed);
  void EncodeTo(std::string& out) const;

 private:
  // Replaces [first, last) by a gap of `gap` bytes, stores count_, and returns the gap.
  char* Splice(Position first, Position last, size_t gap);

  char* block_;
  Position begin_ = nullptr;
  uint64_t count_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace storage
