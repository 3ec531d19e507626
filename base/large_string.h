// Operations on strings that may not fit into memory twice. std::string holds the old and the new
// buffer at once. Here the old pages return to the system as they are copied.
#pragma once

#include <sys/mman.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace base {

// Up to this size, a copy costs less than to return pages and fault them in again.
inline constexpr size_t kCopiedStringBytesMax = 4 << 20;
inline constexpr size_t kMovedStepBytes = 512 << 10;

// The resident memory that moving a text of that size takes beside it.
constexpr size_t BytesToMove(size_t size) {
  return size <= kCopiedStringBytesMax ? size : kMovedStepBytes;
}

// Appends the bytes to a text that has the capacity for them. Their old contents are lost.
inline void MoveBytes(std::span<char> bytes, std::string& text) {
  constexpr size_t kPageBytesMax = 64 << 10;
  if (bytes.size() > kCopiedStringBytesMax) {
    const size_t before_page = -reinterpret_cast<uintptr_t>(bytes.data()) % kPageBytesMax;
    text.append(bytes.data(), before_page);
    for (bytes = bytes.subspan(before_page); bytes.size() >= kMovedStepBytes;
         bytes = bytes.subspan(kMovedStepBytes)) {
      text.append(bytes.data(), kMovedStepBytes);
      (void)madvise(bytes.data(), kMovedStepBytes, MADV_DONTNEED);
    }
  }
  text.append(bytes.data(), bytes.size());
}

// Moves the text to a buffer of that capacity, which may be smaller than the old one.
inline void Reallocate(std::string& text, size_t capacity) {
  std::string moved;
  moved.reserve(capacity);
  MoveBytes(text, moved);
  text.swap(moved);
}

// Makes sure that the text can grow to `size` in place. Repeated calls take linear time.
inline void MakeRoom(std::string& text, size_t size) {
  const size_t step = text.size() > kCopiedStringBytesMax ? text.size() / 8 : text.size();
  if (size > text.capacity()) Reallocate(text, std::max(size, text.size() + step));
}

// Keeps the first `size` bytes, and frees the memory of the rest.
inline void Truncate(std::string& text, size_t size) {
  text.resize(size);
  Reallocate(text, size + size / 16);
}

// Removes the bytes from `begin` on, and returns them.
inline std::string SplitOff(std::string& text, size_t begin) {
  std::string rest;
  rest.reserve(text.size() - begin);
  MoveBytes(std::span(text).subspan(begin), rest);
  text.resize(begin);
  return rest;
}

inline void Append(std::string& text, std::string more) {
  const size_t size = text.size() + more.size();
  if (size > text.capacity() && size <= more.capacity() && text.size() <= kCopiedStringBytesMax)
    return text.swap(more.insert(0, text));
  MakeRoom(text, size);
  MoveBytes(more, text);
}

}  // namespace base
