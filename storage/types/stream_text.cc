#include "storage/types/stream_text.h"

#include <bit>
#include <cstring>

#include "storage/types/varint.h"

namespace storage {
namespace {

// Includes the sign bit.
size_t BytesOf(int64_t number) {
  const auto magnitude = static_cast<uint64_t>(number < 0 ? ~number : number);
  return static_cast<size_t>(std::bit_width(magnitude)) / 8 + 1;
}

// Redis, listpack.c: an element ends with its own size, in groups of seven bits.
size_t WithBackLength(size_t bytes) {
  size_t groups = 1;
  for (const size_t limit : {128u, 16383u, 2097151u, 268435455u}) groups += bytes >= limit;
  return bytes + groups;
}

}  // namespace

// A number is never longer than its digits.
size_t StreamTextMax(std::string_view text) { return VarintSize(text.size() * 2) + text.size(); }

char* StreamText::WriteTo(char* to) const {
  if (!number_) {
    to = PutVarint(to, text_.size() * 2);
    if (!text_.empty()) std::memcpy(to, text_.data(), text_.size());
    return to + text_.size();
  }
  const size_t bytes = BytesOf(*number_);
  *to++ = static_cast<char>(bytes * 2 + 1);
  std::memcpy(to, &*number_, bytes);
  return to + bytes;
}

size_t ListpackBytesOf(int64_t number) {
  if (number >= 0 && number < 128) return WithBackLength(1);
  if (number >= -4096 && number < 4096) return WithBackLength(2);
  const size_t bytes = BytesOf(number);
  return WithBackLength(1 + (bytes <= 2 ? 2 : bytes <= 4 ? bytes : 8));
}

size_t StreamText::ListpackBytes() const {
  if (number_) return ListpackBytesOf(*number_);
  const size_t head = text_.size() < 64 ? 1 : text_.size() < 4096 ? 2 : 5;
  return WithBackLength(head + text_.size());
}

std::string_view ReadStreamText(const char*& at, IntegerBuffer& buffer) {
  uint64_t head = 0;
  const char* data = GetVarint(at, head);
  const size_t bytes = head / 2;
  at = data + bytes;
  if (head % 2 == 0) return {data, bytes};
  uint64_t number = 0;
  std::memcpy(&number, data, bytes);
  const size_t missing_bits = 64 - 8 * bytes;
  return FormatInteger(static_cast<int64_t>(number << missing_bits) >> missing_bits, buffer);
}

bool SkipStreamText(std::string_view& bytes) {
  const std::optional<uint64_t> head = TakeVarint(bytes);
  if (!head || *head / 2 > bytes.size()) return false;
  if (*head % 2 == 1 && (*head / 2 == 0 || *head / 2 > sizeof(int64_t))) return false;
  bytes.remove_prefix(*head / 2);
  return true;
}

}  // namespace storage
