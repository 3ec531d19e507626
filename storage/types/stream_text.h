// Field names and values as a stream's blocks hold them:
//
//   size varint * 2      | a string's bytes
//   size varint * 2 + 1  | an integer of so many bytes, little-endian, whose digits the text is
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/types/number.h"

namespace storage {

// A text to store, parsed once.
class StreamText {
 public:
  explicit StreamText(std::string_view text) : text_(text), number_(ParseInteger(text)) {}

  char* WriteTo(char* to) const;  // At most StreamTextMax(text) bytes.
  size_t ListpackBytes() const;   // Its size in a Redis listpack.

 private:
  std::string_view text_;
  std::optional<int64_t> number_;
};

size_t StreamTextMax(std::string_view text);

// Returns the size of the number in a Redis listpack.
size_t ListpackBytesOf(int64_t number);

// Reads the text at `at` and moves on to the next. A number's digits are written into `buffer`.
std::string_view ReadStreamText(const char*& at, IntegerBuffer& buffer);
// Skips one text in untrusted bytes. Returns false if it is malformed.
bool SkipStreamText(std::string_view& bytes);

}  // namespace storage
