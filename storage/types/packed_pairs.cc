#include "storage/types/packed_pairs.h"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <cstring>

namespace storage {
namespace {

char* AllocatePairs(size_t bytes, uint32_t seed) {
  char* block = static_cast<char*>(std::malloc(AllocatedSize(bytes)));
  assert(block != nullptr);
  std::memcpy(block, &seed, sizeof(seed));
  return block;
}

}  // namespace

char* PackedPairs::NewBlock(uint32_t seed) {
  char* block = AllocatePairs(sizeof(seed) + 2 * VarintSize(0), seed);
  PutVarint(PutVarint(block + sizeof(seed), 0), 0);
  return block;
}

char* PackedPairs::Splice(Position first, Position last, size_t gap) {
  const auto before = static_cast<size_t>(first - begin());
  const auto after = static_cast<size_t>(end() - last);
  const size_t bytes = before + gap + after;
  assert(bytes <= Packed::kBytesMax);
  const size_t header = sizeof(uint32_t) + VarintSize(count_) + VarintSize(bytes);
  const bool header_fits = header == static_cast<size_t>(begin_ - block_);
  if (!header_fits || AllocatedSize(header + bytes) != memory_bytes()) {
    char* moved = AllocatePairs(header + bytes, seed());
    std::copy_n(begin_, before, moved + header);
    std::copy_n(last, after, moved + header + before + gap);
    std::free(block_);
    block_ = moved;
  } else if (after > 0) {
    std::memmove(block_ + header + before + gap, last, after);
  }
  bytes_ = bytes;
  begin_ = PutVarint(PutVarint(block_ + sizeof(uint32_t), count_), bytes_);
  return block_ + header + before;
}

void PackedPairs::Append(const PackedElement& field, const PackedElement& value) {
  ++count_;
  value.WriteWithoutBack(field.WriteWithoutBack(Splice(end(), end(), field.size() + value.size())));
}

void PackedPairs::ReplaceValue(Position field, const PackedElement& value) {
  const Position old = Next(field);
  const size_t old_size = Packed::SizeWithoutBack(old);
  value.WriteWithoutBack(old_size == value.size() ? block_ + (old - block_)
                                                  : Splice(old, old + old_size, value.size()));
}

void PackedPairs::Erase(Position field) {
  --count_;
  Splice(field, Next(Next(field)), 0);
}

void PackedPairs::Assign(const Packed& packed) {
  assert(packed.count() % 2 == 0);
  size_t bytes = 0;
  for (Position at = packed.begin(); at != packed.end(); at = Packed::Next(at)) {
    bytes += Packed::SizeWithoutBack(at);
  }
  count_ = packed.count() / 2;
  char* to = Splice(begin(), end(), bytes);
  for (Position at = packed.begin(); at != packed.end(); at = Packed::Next(at)) {
    to = std::copy(at, Next(at), to);
  }
}

void PackedPairs::EncodeTo(std::string& out) const {
  // A `back` takes one byte, and at most one more for every 128 bytes of its element.
  const size_t start = out.size();
  out.resize(start + bytes_ + 2 * count_ + bytes_ / 128);
  char* to = out.data() + start;
  for (Position at = begin(); at != end();) {
    const size_t size = Packed::SizeWithoutBack(at);
    to = Packed::WriteBack(std::copy_n(at, size, to), size);
    at += size;
  }
  out.resize(static_cast<size_t>(to - out.data()));
}

}  // namespace storage
