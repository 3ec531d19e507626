// Writes a listpack, the string in which Redis 7.0 keeps a small collection; blobs.h reads it.
//
//   bytes u32 | count u16, or 0xffff if there are more | elements | 0xff
//
// Elements are those of storage/types/packed.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/types/packed.h"

namespace storage::rdb {

class ListpackWriter {
 public:
  ListpackWriter() { Clear(); }

  void Append(std::string_view element) { Append(PackedElement(element)); }
  void Append(int64_t element) { Append(PackedElement(element)); }
  void AppendAll(const Packed& elements);
  void ReplaceFirst(int64_t element);  // The old and the new one must be from 0 to 127.
  size_t count() const { return count_; }
  size_t size() const { return bytes_.size() + 1; }  // The size of Finish's result.
  std::string Finish();                              // Also resets the writer.

 private:
  void Append(const PackedElement& element);
  void Clear();

  std::string bytes_;
  size_t count_ = 0;
};

}  // namespace storage::rdb
