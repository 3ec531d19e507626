// Enlarges a string that may not fit into memory twice.
#pragma once

#include <sys/mman.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace base {

// Up to this size, a copy costs less than to return pages and fault them in again.
inline constexpr size_t kCopiedStringBytesMax = 4 << 20;
inline constexpr size_t kMovedPieceBytes = 512 << 10;

// The resident memory that Enlarge takes beside a text of that size.
constexpr size_t BytesToEnlarge(size_t size) {
  return size <= kCopiedStringBytesMax ? size : kMovedPieceBytes;
}

// Moves the text to a buffer of that capacity. std::string::reserve may double the old capacity,
// and holds both copies at once. Here the old pages return to the system as they are copied.
inline void Enlarge(std::string& text, size_t capacity) {
  constexpr size_t kPageBytesMax = 64 << 10;
  std::string larger;
  larger.reserve(capacity);
  if (text.size() > kCopiedStringBytesMax) {
    const size_t first_page = -reinterpret_cast<uintptr_t>(text.data()) % kPageBytesMax;
    larger.append(text, 0, first_page);
    for (size_t at = first_page; at + kMovedPieceBytes <= text.size(); at += kMovedPieceBytes) {
      larger.append(text, at, kMovedPieceBytes);
      (void)madvise(&text[at], kMovedPieceBytes, MADV_DONTNEED);
    }
  }
  text.swap(larger.append(text, larger.size()));
}

// Makes sure that the text can grow to `size` in place. Repeated calls take linear time.
inline void MakeRoom(std::string& text, size_t size) {
  if (size > text.capacity()) Enlarge(text, std::max(size, text.size() + text.size() / 16));
}

}  // namespace base
