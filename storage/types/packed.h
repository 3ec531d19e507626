// A sequence of strings in one allocation, used for small sets and sorted sets, list blocks, and
// small hashes in checkpoints. An element is
//
//   head | data | back
//
//   head  0xxxxxxx                 the integer 0..127
//         10llllll                 a string of l < 64 bytes, which follow as data
//         110vvvvv v8              an integer of 13 bits
//         1110llll l8              a string of l < 4096 bytes
//         0xf0 l32                 any other string
//         0xf1, f2, f3, f4         an integer of 16, 24, 32, 64 bits, which follow, little-endian
//   back  the size of head and data, in seven-bit groups that are read backwards. The last byte
//         holds the lowest group. The top bit means that more groups precede it.
//
// It costs what Redis's listpack costs. Text that FormatInteger could have written
// is always stored as an integer, in the shortest form, so equal strings have equal bytes.
//
// A Position is a pointer to an element, or end(). Every change invalidates all positions except
// the returned one.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

#include "storage/types/element_buffer.h"
#include "storage/types/number.h"

namespace storage {

// An element with a precomputed head, for searching or storing.
class PackedElement {
 public:
  explicit PackedElement(std::string_view value);
  explicit PackedElement(int64_t value) { SetInteger(value); }
  // Stores binary data as a string, even if it looks like an integer.
  static PackedElement Verbatim(std::string_view value);

  size_t size() const { return head_size_ + data_.size(); }  // Without `back`.
  size_t stored_size() const;
  bool Equals(const char* position) const {
    if (position[0] != head_[0]) return false;
    if (head_size_ > 1 && std::memcmp(position, head_, head_size_) != 0) return false;
    if (data_.empty()) return true;
    // Neighbours most often differ at their ends: "field:1", "field:2".
    return position[size() - 1] == data_.back() &&
           std::memcmp(position + head_size_, data_.data(), data_.size()) == 0;
  }
  void WriteTo(char* to) const;
  char* WriteWithoutBack(char* to) const;  // Returns the end of the written bytes.

 private:
  PackedElement() = default;
  void SetInteger(int64_t value);
  void SetString(std::string_view value);

  char head_[9];
  uint8_t head_size_ = 0;
  std::string_view data_ = "";  // NOLINT(readability-redundant-string-init): not null, for memcmp.
};

class Packed {
 public:
  using Position = const char*;
  static constexpr size_t kBytesMax = size_t{1} << 31;

  Packed() = default;
  explicit Packed(uint32_t seed) : buffer_(WordTag::kPacked, seed) {}  // See ElementBuffer.

  Position begin() const { return raw().data(); }
  Position end() const { return raw().data() + raw().size(); }
  static Position Next(Position position) {
    const uint8_t first = static_cast<uint8_t>(*position);
    if (first < 0x80) return position + 2;
    if (first < 0xc0) return position + 2 + (first & 0x3f);  // Short strings: nearly all elements.
    return NextOfLong(position);
  }
  // The size of an element's head and data.
  static size_t SizeWithoutBack(Position position) {
    const uint8_t first = static_cast<uint8_t>(*position);
    if (first < 0x80) return 1;
    if (first < 0xc0) return first - size_t{0x7f};
    return SizeOfLong(position);
  }
  // Writes the `back` of an element of `size` bytes, and returns its end.
  static char* WriteBack(char* to, size_t size);
  static Position Previous(Position position);  // `position` must not be begin().
  Position At(size_t index) const;              // Walks from the nearer end. count() gives end().

  // An integer is formatted into `buffer`, which the result then views.
  static std::string_view Read(Position position, IntegerBuffer& buffer);
  static std::optional<int64_t> ReadInteger(Position position);  // Empty for a string.

  size_t count() const { return buffer_.count(); }
  size_t bytes() const { return raw().size(); }
  size_t memory_bytes() const { return buffer_.memory_bytes(); }
  uint32_t seed() const { return *buffer_.seed(); }

  Position Insert(Position before, const PackedElement& element);  // Returns the new element.
  Position Erase(Position first, Position last, size_t count);     // Returns the next element.
  Position Replace(Position position, const PackedElement& element);
  void PushFront(const PackedElement& element);
  void PushBack(const PackedElement& element) { Insert(end(), element); }
  // Moves the `count` elements from `from` to the end into a new Packed.
  Packed SplitOff(Position from, size_t count);
  void Append(const Packed& other) { AppendRaw(other.raw(), other.count()); }
  Packed Clone() const;  // With the same capacity.
  void Defragment(Mover& mover) { buffer_.Defragment(mover); }

  std::string_view raw() const {
    const ElementBuffer::Extent extent = buffer_.extent();
    return {extent.begin(), extent.bytes};
  }
  // Returns nullopt unless `raw` is exactly `count` elements in canonical encoding. With
  // `odd_verbatim`, elements at odd indexes may be strings that look like integers.
  static std::optional<Packed> FromRaw(std::string_view raw, size_t count,
                                       bool odd_verbatim = false,
                                       std::optional<uint32_t> seed = std::nullopt);

 private:
  static Position NextOfLong(Position position);
  static size_t SizeOfLong(Position position);
  // Opens a gap for `count` elements at `offset` (from begin()), taking slack from whichever end
  // moves fewer bytes.
  char* Open(size_t offset, size_t gap, size_t count);
  void AppendRaw(std::string_view elements, size_t count);

  ElementBuffer buffer_;  // With slack in front, which makes changes cheap at both ends.
};

}  // namespace storage
