#include "storage/types/intset.h"

#include <algorithm>
#include <bit>
#include <cassert>
#include <cstring>

namespace storage {

namespace {

size_t WidthOf(int64_t value) {
  const auto magnitude = static_cast<uint64_t>(value < 0 ? ~value : value);
  return static_cast<size_t>(std::bit_width(magnitude)) / 8 + 1;  // With a bit for the sign.
}

struct IntegerArray {
  explicit IntegerArray(const ElementBuffer::Extent& extent)
      : data(extent.data), count(extent.count) {
    while (count * width < extent.bytes) ++width;
  }

  // Reads the eight bytes that end with the number. The buffer's header, with its seed, is at least
  // that long.
  int64_t At(size_t index) const {
    const char* const end = data + (index + 1) * width;
    return base::GetInteger<int64_t>(end - sizeof(int64_t)) >> (64 - 8 * width);
  }
  size_t LowerBound(int64_t value) const {
    size_t low = 0;
    for (size_t high = count; low < high;) {
      const size_t middle = (low + high) / 2;
      if (At(middle) < value) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
  bool HasAt(size_t index, int64_t value) const { return index < count && At(index) == value; }

  const char* data;
  size_t count;
  size_t width = 1;
};

}  // namespace

int64_t IntSet::At(size_t index) const {
  assert(index < size());
  return IntegerArray(buffer_.extent()).At(index);
}

bool IntSet::Contains(int64_t value) const {
  const IntegerArray array(buffer_.extent());
  return array.HasAt(array.LowerBound(value), value);
}

bool IntSet::Add(int64_t value) {
  ElementBuffer::Extent extent = buffer_.extent();
  IntegerArray old(extent);
  const size_t index = old.LowerBound(value);
  if (old.HasAt(index, value)) return false;
  const size_t width = std::max(old.width, WidthOf(value));
  const size_t bytes = (old.count + 1) * width;
  if (bytes > extent.capacity) buffer_.MoveTo(extent, buffer_.CapacityFor(bytes), 0);
  old.data = extent.data;
  // Little-endian: the low bytes come first.
  const auto put = [&](size_t at, int64_t number) {
    std::memcpy(extent.data + at * width, &number, width);
  };
  // Widen backwards, so that no value is overwritten before it is read.
  for (size_t i = width > old.width ? old.count : 0; i-- > 0;) put(i, old.At(i));
  char* const gap = extent.data + index * width;
  std::memmove(gap + width, gap, (old.count - index) * width);
  put(index, value);
  extent.bytes = bytes;
  ++extent.count;
  buffer_.Store(extent);
  return true;
}

bool IntSet::Remove(int64_t value) {
  ElementBuffer::Extent extent = buffer_.extent();
  const IntegerArray old(extent);
  const size_t index = old.LowerBound(value);
  if (!old.HasAt(index, value)) return false;
  char* const gap = extent.data + index * old.width;
  std::memmove(gap, gap + old.width, (old.count - index - 1) * old.width);
  extent.bytes -= old.width;
  --extent.count;
  buffer_.ShrinkIfSparse(extent);
  buffer_.Store(extent);
  return true;
}

}  // namespace storage
