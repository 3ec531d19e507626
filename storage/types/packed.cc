#include "storage/types/packed.h"

#include <cassert>

namespace storage {

namespace {

uint8_t ByteAt(const char* p) { return static_cast<uint8_t>(*p); }

size_t BackSize(size_t size) {
  return size < 0x80 ? 1 : size < 0x4000 ? 2 : size < 0x200000 ? 3 : size < 0x10000000 ? 4 : 5;
}

struct Shape {
  size_t head;
  size_t data;
};

Shape ShapeOf(const char* p) {
  const uint8_t first = ByteAt(p);
  if (first < 0x80) return {1, 0};
  if (first < 0xc0) return {1, first & 0x3fu};
  if (first < 0xe0) return {2, 0};
  if (first < 0xf0) return {2, (first & 0x0fu) << 8 | ByteAt(p + 1)};
  if (first == 0xf0) {
    uint32_t size;
    std::memcpy(&size, p + 1, sizeof(size));
    return {5, size};
  }
  constexpr size_t kSizes[] = {3, 4, 5, 9};
  return {kSizes[(first - 0xf1) & 3], 0};
}

int64_t SignExtended(uint64_t value, unsigned bits) {
  const unsigned shift = 64 - bits;
  return static_cast<int64_t>(value << shift) >> shift;
}

}  // namespace

PackedElement::PackedElement(std::string_view value) {
  if (value.size() <= kIntegerDigitsMax) {
    if (const std::optional<int64_t> integer = ParseInteger(value)) {
      SetInteger(*integer);
      return;
    }
  }
  SetString(value);
}

PackedElement PackedElement::Verbatim(std::string_view value) {
  PackedElement element;
  element.SetString(value);
  return element;
}

void PackedElement::SetString(std::string_view value) {
  if (!value.empty()) data_ = value;
  const size_t size = value.size();
  assert(size < Packed::kBytesMax);
  if (size < 64) {
    head_[0] = static_cast<char>(0x80 | size);
    head_size_ = 1;
  } else if (size < 4096) {
    head_[0] = static_cast<char>(0xe0 | size >> 8);
    head_[1] = static_cast<char>(size);
    head_size_ = 2;
  } else {
    const uint32_t size32 = static_cast<uint32_t>(size);
    head_[0] = static_cast<char>(0xf0);
    std::memcpy(head_ + 1, &size32, sizeof(size32));
    head_size_ = 5;
  }
}

void PackedElement::SetInteger(int64_t value) {
  const auto fits = [value](unsigned bits) {
    const int64_t limit = int64_t{1} << (bits - 1);
    return value >= -limit && value < limit;
  };
  const auto store = [this, value](int head, uint8_t bytes) {
    head_[0] = static_cast<char>(head);
    std::memcpy(head_ + 1, &value, sizeof(value));
    head_size_ = static_cast<uint8_t>(1 + bytes);
  };
  if (value >= 0 && value < 128) {
    head_[0] = static_cast<char>(value);
    head_size_ = 1;
  } else if (fits(13)) {
    const uint64_t bits = static_cast<uint64_t>(value) & 0x1fff;
    head_[0] = static_cast<char>(0xc0 | bits >> 8);
    head_[1] = static_cast<char>(bits);
    head_size_ = 2;
  } else if (fits(16)) {
    store(0xf1, 2);
  } else if (fits(24)) {
    store(0xf2, 3);
  } else if (fits(32)) {
    store(0xf3, 4);
  } else {
    store(0xf4, 8);
  }
}

size_t PackedElement::stored_size() const { return size() + BackSize(size()); }

void PackedElement::WriteTo(char* to) const { Packed::WriteBack(WriteWithoutBack(to), size()); }

char* PackedElement::WriteWithoutBack(char* to) const {
  std::memcpy(to, head_, head_size_);
  to += head_size_;
  if (!data_.empty()) std::memcpy(to, data_.data(), data_.size());
  return to + data_.size();
}

char* Packed::WriteBack(char* to, size_t size) {
  // The highest group comes first. All other groups have the continuation bit.
  size_t left = BackSize(size);
  bool first = true;
  while (left-- > 0) {
    const size_t group = size >> (7 * left) & 0x7f;
    *to++ = static_cast<char>(group | (first ? 0 : 0x80));
    first = false;
  }
  return to;
}

size_t Packed::SizeOfLong(Position position) {
  const Shape shape = ShapeOf(position);
  return shape.head + shape.data;
}

Packed::Position Packed::NextOfLong(Position position) {
  const size_t size = SizeOfLong(position);
  return position + size + BackSize(size);
}

Packed::Position Packed::Previous(Position position) {
  size_t size = 0;
  unsigned shift = 0;
  uint8_t byte;
  do {
    byte = ByteAt(--position);
    size |= static_cast<size_t>(byte & 0x7f) << shift;
    shift += 7;
  } while (byte & 0x80);
  return position - size;
}

Packed::Position Packed::At(size_t index) const {
  if (index < count() - index) {
    Position position = begin();
    for (; index > 0; --index) position = Next(position);
    return position;
  }
  Position position = end();
  for (size_t i = count(); i > index; --i) position = Previous(position);
  return position;
}

std::optional<int64_t> Packed::ReadInteger(Position position) {
  const uint8_t first = ByteAt(position);
  if (first < 0x80) return first;
  if (first < 0xc0) return std::nullopt;
  if (first < 0xe0) return SignExtended((first & 0x1fu) << 8 | ByteAt(position + 1), 13);
  if (first <= 0xf0) return std::nullopt;
  const size_t bytes = ShapeOf(position).head - 1;
  uint64_t value = 0;
  std::memcpy(&value, position + 1, bytes);
  return SignExtended(value, static_cast<unsigned>(8 * bytes));
}

std::string_view Packed::Read(Position position, IntegerBuffer& buffer) {
  if (const std::optional<int64_t> integer = ReadInteger(position)) {
    return FormatInteger(*integer, buffer);
  }
  const Shape shape = ShapeOf(position);
  return {position + shape.head, shape.data};
}

char* Packed::Open(size_t offset, size_t gap, size_t count) {
  ElementBuffer::Extent extent = buffer_.extent();
  const size_t bytes = extent.bytes;
  assert(offset <= bytes);
  assert(bytes + gap <= kBytesMax);
  const bool towards_front = offset < bytes / 2 || (offset == 0 && bytes > 0);
  if (extent.capacity - bytes < gap) {
    const size_t capacity = buffer_.CapacityFor(bytes + gap);
    buffer_.MoveTo(extent, capacity, towards_front ? capacity - bytes : 0);
  }
  const size_t back_slack = extent.capacity - bytes - extent.start;
  // An end without slack gets it from the other: all it needs, and half of what is left over.
  if (towards_front ? extent.start < gap : back_slack < gap) {
    const size_t half = (extent.capacity - bytes - gap) / 2;
    const size_t start = towards_front ? gap + half : half;
    std::memmove(extent.data + start, extent.begin(), bytes);
    extent.start = start;
  }
  if (towards_front) {
    std::memmove(extent.begin() - gap, extent.begin(), offset);
    extent.start -= gap;
  } else if (offset < bytes) {
    std::memmove(extent.begin() + offset + gap, extent.begin() + offset, bytes - offset);
  }
  extent.bytes += gap;
  extent.count += count;
  buffer_.Store(extent);
  return extent.begin() + offset;
}

Packed::Position Packed::Insert(Position before, const PackedElement& element) {
  char* to = Open(static_cast<size_t>(before - begin()), element.stored_size(), 1);
  element.WriteTo(to);
  return to;
}

void Packed::PushFront(const PackedElement& element) { Insert(begin(), element); }

Packed::Position Packed::Erase(Position first, Position last, size_t count) {
  if (first == last) return first;
  ElementBuffer::Extent extent = buffer_.extent();
  assert(count <= extent.count);
  const auto offset = static_cast<size_t>(first - extent.begin());
  const auto gap = static_cast<size_t>(last - first);
  const size_t behind = extent.bytes - offset - gap;
  if (offset < behind) {
    std::memmove(extent.begin() + gap, extent.begin(), offset);
    extent.start += gap;
  } else {
    std::memmove(extent.begin() + offset, last, behind);
  }
  extent.bytes -= gap;
  extent.count -= count;
  buffer_.ShrinkIfSparse(extent);
  buffer_.Store(extent);
  return extent.begin() + offset;
}

Packed::Position Packed::Replace(Position position, const PackedElement& element) {
  const size_t old_size = static_cast<size_t>(Next(position) - position);
  const size_t new_size = element.stored_size();
  size_t offset = static_cast<size_t>(position - begin());
  if (new_size > old_size) {
    Open(offset, new_size - old_size, 0);
  } else if (new_size < old_size) {
    Erase(position, position + (old_size - new_size), 0);
  }
  char* to = buffer_.extent().begin() + offset;
  element.WriteTo(to);
  return to;
}

Packed Packed::SplitOff(Position from, size_t count) {
  Packed tail;
  tail.AppendRaw({from, end()}, count);
  Erase(from, end(), count);
  return tail;
}

void Packed::AppendRaw(std::string_view elements, size_t count) {
  if (!elements.empty()) elements.copy(Open(bytes(), elements.size(), count), elements.size());
}

Packed Packed::Clone() const {
  Packed clone;
  clone.buffer_ = buffer_.Clone();
  return clone;
}

std::optional<Packed> Packed::FromRaw(std::string_view raw, size_t count, bool odd_verbatim,
                                      std::optional<uint32_t> seed) {
  if (raw.size() > kBytesMax || count > raw.size()) return std::nullopt;
  std::string_view rest = raw;
  for (size_t i = 0; i < count; ++i) {
    if (rest.empty() || ByteAt(rest.data()) > 0xf4) return std::nullopt;
    const uint8_t first = ByteAt(rest.data());
    const size_t head_min = first < 0xc0 ? 1 : first < 0xf0 ? 2 : first == 0xf0 ? 5 : 1;
    if (rest.size() < head_min) return std::nullopt;
    const Shape shape = ShapeOf(rest.data());
    const size_t size = shape.head + shape.data;
    if (rest.size() < size + BackSize(size)) return std::nullopt;
    // Accept only the canonical encoding.
    IntegerBuffer buffer;
    const std::string_view value = Read(rest.data(), buffer);
    const bool verbatim = odd_verbatim && i % 2 == 1 && !ReadInteger(rest.data());
    const PackedElement element = verbatim ? PackedElement::Verbatim(value) : PackedElement(value);
    if (!element.Equals(rest.data()) || element.size() != size) return std::nullopt;
    size_t back = 0;
    for (size_t at = BackSize(size); at-- > 0;) {
      const uint8_t byte = ByteAt(rest.data() + size + at);
      back |= static_cast<size_t>(byte & 0x7f) << (7 * (BackSize(size) - 1 - at));
      if ((byte >= 0x80) != (at > 0)) return std::nullopt;
    }
    if (back != size) return std::nullopt;
    rest.remove_prefix(size + BackSize(size));
  }
  if (!rest.empty()) return std::nullopt;
  Packed packed = seed ? Packed(*seed) : Packed();
  packed.AppendRaw(raw, count);
  return packed;
}

}  // namespace storage
