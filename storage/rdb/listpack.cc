#include "storage/rdb/listpack.h"

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <cstring>
#include <utility>

namespace storage::rdb {
namespace {

constexpr size_t kHeaderBytes = 6;
constexpr char kEnd = '\xff';

// The smallest element size whose `back` is one byte longer than necessary.
constexpr size_t kOddBackFrom = 16383;

// Writes groups of seven bits, to be read backwards. At some sizes Redis uses one byte more than
// necessary, and would misparse the shorter form.
void AppendBack(std::string& out, size_t size) {
  const int groups = size <= 127        ? 1
                     : size < 16383     ? 2
                     : size < 2097151   ? 3
                     : size < 268435455 ? 4
                                        : 5;
  for (int group = groups - 1; group >= 0; --group) {
    const auto bits = static_cast<uint8_t>(size >> (7 * group) & 0x7f);
    out.push_back(static_cast<char>(group == groups - 1 ? bits : bits | 0x80));
  }
}

}  // namespace

void ListpackWriter::Clear() {
  bytes_.assign(kHeaderBytes, '\0');
  count_ = 0;
}

void ListpackWriter::Append(const PackedElement& element) {
  constexpr size_t kFollowingBytes = 64;  // A number after a long element must not copy it.
  const size_t at = bytes_.size();
  if (at + element.stored_size() > bytes_.capacity())
    bytes_.reserve(at + element.stored_size() + kFollowingBytes);
  bytes_.resize(at + element.stored_size());
  element.WriteTo(bytes_.data() + at);
  if (element.size() >= kOddBackFrom) {
    bytes_.resize(at + element.size());
    AppendBack(bytes_, element.size());
  }
  ++count_;
}

void ListpackWriter::ReplaceFirst(int64_t element) {
  assert(element >= 0 && element <= INT8_MAX);  // Such a number is its own head.
  bytes_[kHeaderBytes] = static_cast<char>(element);
}

void ListpackWriter::AppendAll(const Packed& elements) {
  if (elements.bytes() < kOddBackFrom) {
    bytes_ += elements.raw();
    count_ += elements.count();
    return;
  }
  IntegerBuffer digits;
  for (Packed::Position at = elements.begin(); at != elements.end(); at = Packed::Next(at)) {
    Append(Packed::Read(at, digits));
  }
}

std::string ListpackWriter::Finish() {
  bytes_.push_back(kEnd);
  const auto size = static_cast<uint32_t>(bytes_.size());
  const auto count = static_cast<uint16_t>(std::min<size_t>(count_, UINT16_MAX));
  std::memcpy(bytes_.data(), &size, sizeof(size));
  std::memcpy(bytes_.data() + sizeof(size), &count, sizeof(count));
  std::string finished = std::move(bytes_);
  Clear();
  return finished;
}

}  // namespace storage::rdb
