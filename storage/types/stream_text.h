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

// One to be stored, looked at once.
class StreamText {
 public:
  explicit StreamText(std::string_view text) : text_(text), number_(ParseInteger(text)) {}

  char* WriteTo(char* to) const;  // At most StreamTextMax(text) bytes.
  size_t ListpackBytes() const;   // What Redis would need for it.

 private:
  std::string_view text_;
  std::optional<int64_t> number_;
};

size_t StreamTextMax(std::string_view text);

// Of an element of Redis's listpacks.
size_t ListpackBytesOf(int64_t number);

// Reads the text at `at` and moves on to the next. A number's digits are written into `buffer`.
std::string_view ReadStreamText(const char*& at, IntegerBuffer& buffer);
// Passes over a text in untrusted bytes; false if there is none.
bool SkipStreamText(std::string_view& bytes);

}  // namespace storage
