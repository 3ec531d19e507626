#include "server/families/vectors/graph/rows.h"

#include <algorithm>
#include <cassert>

namespace server::vectors {

Rows::Rows(size_t row_bytes)
    : row_bytes_(row_bytes),
      per_block_(static_cast<Slot>(std::max<size_t>(1, (64 << 10) / row_bytes))) {}

void Rows::Prefetch(Slot slot) const {
  const char* row = (*this)[slot];
  // The processor's own prefetcher follows longer rows.
  for (size_t at = 0; at < std::min<size_t>(row_bytes_, 1024); at += 64) {
    __builtin_prefetch(row + at);
  }
  __builtin_prefetch(row + row_bytes_ - 1);
}

void Rows::Push(std::string_view row) {
  assert(row.size() == row_bytes_);
  if (size_ % per_block_ == 0) blocks_.emplace_back();
  std::vector<char>& block = blocks_.back();
  if (block.capacity() < block.size() + row_bytes_) {
    block_bytes_ -= HeapBytes(block);
    block.reserve(std::clamp(2 * block.size(), row_bytes_, per_block_ * row_bytes_));
    block_bytes_ += HeapBytes(block);
  }
  block.insert(block.end(), row.begin(), row.end());
  ++size_;
}

void Rows::Pop() {
  assert(size_ > 0);
  --size_;
  std::vector<char>& block = blocks_.back();
  block.resize(block.size() - row_bytes_);
  if (!block.empty()) return;
  block_bytes_ -= HeapBytes(block);
  blocks_.pop_back();
}

void Rows::Set(Slot slot, std::string_view row) {
  assert(row.size() == row_bytes_);
  row.copy(At(slot), row_bytes_);
}

void Rows::Swap(Slot a, Slot b) {
  if (a != b) std::swap_ranges(At(a), At(a) + row_bytes_, At(b));
}

void Rows::Defragment(Slot slot, storage::Mover& mover) {
  if (slot == 0) mover.Elements(blocks_);
  if (slot % per_block_ == 0) mover.Elements(blocks_[slot / per_block_]);
}

}  // namespace server::vectors
