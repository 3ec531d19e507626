// The memory of a compact collection, behind one unaligned word that an item can embed.
//
//   word:        tag (2 bits) | address | count (16 bits; all ones: it is in the header)
//   allocation:  format u8 | capacity | start | bytes | count, if wide | seed u32, if any | data
//
// The numbers have 1, 2 or 4 bytes, as the capacity requires. So a small collection has a header no
// larger than a listpack's, and a search through a list's blocks reads only their words.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <utility>

#include "base/little_endian.h"

namespace storage {

class Mover;

// Tells the members of a union of such words apart.
enum class WordTag : uint8_t { kPacked = 0, kFull = 1, kIntegers = 2 };
inline WordTag TagOf(const void* word) {
  return static_cast<WordTag>(*static_cast<const unsigned char*>(word) & 3);
}

// Points to the large encoding of a collection, and does not own it.
template <typename Full>
class FullPointer {
 public:
  explicit FullPointer(Full* full) {
    const char* const tagged = reinterpret_cast<char*>(full) + kTag;
    std::memcpy(word_, &tagged, sizeof word_);
  }
  char* tagged() const {
    char* pointer = nullptr;
    std::memcpy(&pointer, word_, sizeof word_);
    return pointer;
  }
  Full* get() const { return reinterpret_cast<Full*>(tagged() - kTag); }
  Full* operator->() const { return get(); }

 private:
  static constexpr int kTag = static_cast<int>(WordTag::kFull);

  char word_[sizeof(char*)];
};

class ElementBuffer {
 public:
  static constexpr uint64_t kAddressMask = (uint64_t{1} << 48) - 4;

  // The elements take `bytes` from `data + start` on.
  struct Extent {
    char* data = nullptr;
    size_t capacity = 0;
    size_t start = 0;
    size_t bytes = 0;
    size_t count = 0;

    char* begin() const { return data + start; }
  };

  ElementBuffer() = default;
  // It keeps the seed for its owner's conversion to a hash table.
  ElementBuffer(WordTag tag, uint32_t seed);
  ElementBuffer(ElementBuffer&& other) noexcept { std::swap(word_, other.word_); }
  ElementBuffer& operator=(ElementBuffer&& other) noexcept {
    std::swap(word_, other.word_);
    return *this;
  }
  ~ElementBuffer();

  Extent extent() const {
    if (header() == nullptr) return {};
    if (width() == 1) return ExtentOf<uint8_t>();
    return width() == 2 ? ExtentOf<uint16_t>() : ExtentOf<uint32_t>();
  }
  size_t count() const { return short_count() != UINT16_MAX ? short_count() : extent().count; }
  std::optional<uint32_t> seed() const;
  size_t memory_bytes() const;

  // A change reads the extent, works on it with the next three functions, and stores it.
  size_t CapacityFor(size_t bytes) const;
  void MoveTo(Extent& extent, size_t capacity, size_t start);  // With a result of CapacityFor.
  void ShrinkIfSparse(Extent& extent);
  void Store(const Extent& extent);

  ElementBuffer Clone() const;  // With the same capacity.
  void Defragment(Mover& mover);

 private:
  uint64_t word() const { return base::GetInteger<uint64_t>(word_); }
  size_t short_count() const { return word() >> 48; }
  char* header() const { return reinterpret_cast<char*>(word() & kAddressMask); }
  // The format has the size of the header, and below that the width.
  size_t width() const { return static_cast<uint8_t>(*header()) & 7U; }
  size_t header_bytes() const { return static_cast<uint8_t>(*header()) / 8U; }
  template <typename Number>
  Extent ExtentOf() const {
    const auto at = [numbers = header() + 1](size_t index) -> size_t {
      return base::GetInteger<Number>(numbers + index * sizeof(Number));
    };
    return {header() + header_bytes(), at(0), at(1), at(2),
            sizeof(Number) == 4 ? at(3) : short_count()};
  }
  void SetWord(const char* header, size_t count);
  char* Allocate(size_t capacity, std::optional<uint32_t> seed);

  char word_[sizeof(uint64_t)] = {};
};

}  // namespace storage
