#include "storage/types/element_buffer.h"

#include <algorithm>
#include <cassert>
#include <cstdlib>

#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace storage {
namespace {

size_t WidthForCapacity(size_t capacity) {
  if (capacity <= UINT8_MAX) return 1;
  return capacity <= UINT16_MAX ? 2 : 4;
}

size_t BufferHeaderBytes(size_t width, bool has_seed) {
  return 1 + (width == 4 ? 4 : 3) * width + (has_seed ? sizeof(uint32_t) : 0);
}

template <typename Number>
void PutExtent(const ElementBuffer::Extent& extent, char* to) {
  const Number numbers[] = {static_cast<Number>(extent.capacity), static_cast<Number>(extent.start),
                            static_cast<Number>(extent.bytes), static_cast<Number>(extent.count)};
  std::memcpy(to, numbers, (sizeof(Number) == 4 ? 4 : 3) * sizeof(Number));
}

}  // namespace

ElementBuffer::ElementBuffer(WordTag tag, uint32_t seed) {
  word_[0] = static_cast<char>(tag);
  Store({.data = Allocate(0, seed)});
}

ElementBuffer::~ElementBuffer() { std::free(header()); }

void ElementBuffer::SetWord(const char* header, size_t count) {
  const auto address = reinterpret_cast<uint64_t>(header);
  assert((address & ~kAddressMask) == 0);
  const uint64_t value = (word() & 3) | address | std::min<uint64_t>(count, UINT16_MAX) << 48;
  std::memcpy(word_, &value, sizeof word_);
}

std::optional<uint32_t> ElementBuffer::seed() const {
  if (header() == nullptr || header_bytes() == BufferHeaderBytes(width(), false))
    return std::nullopt;
  return base::GetInteger<uint32_t>(header() + header_bytes() - sizeof(uint32_t));
}

size_t ElementBuffer::memory_bytes() const {
  return header() == nullptr ? 0 : header_bytes() + extent().capacity;
}

size_t ElementBuffer::CapacityFor(size_t bytes) const {
  for (size_t width = 1;; width *= 2) {
    const size_t header_size = BufferHeaderBytes(width, seed().has_value());
    const size_t capacity = AllocatedSize(header_size + bytes) - header_size;
    if (WidthForCapacity(capacity) == width) return capacity;
  }
}

// Returns the data of a new allocation, and does not free the old one.
char* ElementBuffer::Allocate(size_t capacity, std::optional<uint32_t> seed) {
  assert(capacity <= UINT32_MAX);
  const size_t width = WidthForCapacity(capacity);
  const size_t size = BufferHeaderBytes(width, seed.has_value());
  char* const header = static_cast<char*>(std::malloc(size + capacity));
  assert(header != nullptr);
  *header = static_cast<char>(size * 8 + width);
  if (seed) std::memcpy(header + size - sizeof *seed, &*seed, sizeof *seed);
  SetWord(header, 0);
  return header + size;
}

void ElementBuffer::MoveTo(Extent& extent, size_t capacity, size_t start) {
  assert(start + extent.bytes <= capacity);
  char* const old = header();
  char* const data = Allocate(capacity, seed());
  if (extent.bytes > 0) std::memcpy(data + start, extent.begin(), extent.bytes);
  std::free(old);
  extent = {data, capacity, start, extent.bytes, extent.count};
}

// It shrinks once half of the buffer is unused. The removals amortise the copy.
void ElementBuffer::ShrinkIfSparse(Extent& extent) {
  if (extent.bytes > extent.capacity / 2) return;
  if (const size_t capacity = CapacityFor(extent.bytes); capacity <= extent.capacity / 2)
    MoveTo(extent, capacity, 0);
}

void ElementBuffer::Store(const Extent& extent) {
  SetWord(header(), extent.count);
  if (width() == 1) return PutExtent<uint8_t>(extent, header() + 1);
  if (width() == 2) return PutExtent<uint16_t>(extent, header() + 1);
  PutExtent<uint32_t>(extent, header() + 1);
}

ElementBuffer ElementBuffer::Clone() const {
  ElementBuffer clone;
  if (header() == nullptr) return clone;
  clone.word_[0] = static_cast<char>(TagOf(word_));
  const Extent own = extent();
  std::memcpy(clone.Allocate(own.capacity, seed()) + own.start, own.begin(), own.bytes);
  clone.Store(own);
  return clone;
}

void ElementBuffer::Defragment(Mover& mover) {
  SetWord(mover.Block(header(), memory_bytes()), short_count());
}

}  // namespace storage
