#include "storage/types/block_list.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

#include "storage/types/list_view.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace storage {

namespace {

bool HasCapacity(const Packed& block, std::string_view element, BlockLimits limits) {
  constexpr size_t kElementOverheadBytes = 8;  // Redis's estimate.
  return limits.Allow(block, element.size() + kElementOverheadBytes, 1);
}

}  // namespace

template <typename Change>
void BlockList::ChangeBlock(size_t at, Change change) {
  block_sizes_.Remove(blocks_[at].memory_bytes());
  change(blocks_[at]);
  block_sizes_.Add(blocks_[at].memory_bytes());
}

void BlockList::InsertBlock(size_t at, Packed block) {
  block_sizes_.Add(block.memory_bytes());
  if (at == head_ && head_ == 0 && !blocks_.empty()) {
    // Reserve as many slots as there are blocks, so that growth at the front is amortised too.
    std::vector<Packed> wider;
    const size_t room = blocks_.size();
    wider.resize(room);
    wider.reserve(2 * room);
    std::move(blocks_.begin(), blocks_.end(), std::back_inserter(wider));
    blocks_.swap(wider);
    at = room;
    head_ = room;
  }
  if (at == head_ && head_ > 0) {
    blocks_[--head_] = std::move(block);
  } else {
    blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(at), std::move(block));
  }
}

void BlockList::SplitBlock(Spot spot) {
  Packed tail;
  ChangeBlock(spot.block, [&](Packed& block) {
    tail = block.SplitOff(block.At(spot.index), block.count() - spot.index);
  });
  InsertBlock(spot.block + 1, std::move(tail));
}

void BlockList::EraseBlocks(size_t first, size_t last, size_t index, const SharedBlocks& erased) {
  if (erased) erased->reserve(last - first);
  for (size_t i = first; i < last; ++i) {
    block_sizes_.Remove(blocks_[i].memory_bytes());
    Packed dropped = std::move(blocks_[i]);
    if (erased) erased->push_back(std::move(dropped));
  }
  views_.Notify(&ListView::OnEraseBlocks, index, erased);
  const auto begin = blocks_.begin();
  if (first == head_) {
    head_ = last;
  } else {
    blocks_.erase(begin + static_cast<ptrdiff_t>(first), begin + static_cast<ptrdiff_t>(last));
  }
  if (head_ == blocks_.size()) {
    blocks_.clear();
    head_ = 0;
  }
  if (blocks_.capacity() > 8 && blocks_.size() - head_ < blocks_.capacity() / 4) {
    std::vector<Packed> fitting;
    fitting.reserve(2 * (blocks_.size() - head_));
    std::move(blocks_.begin() + static_cast<ptrdiff_t>(head_), blocks_.end(),
              std::back_inserter(fitting));
    blocks_.swap(fitting);
    head_ = 0;
  }
}

void BlockList::PushFront(std::string_view element, BlockLimits limits) {
  const PackedElement packed(element);
  if (size_ == 0 || !HasCapacity(blocks_[head_], element, limits)) {
    InsertBlock(head_, Packed());
  }
  ChangeBlock(head_, [&](Packed& block) { block.PushFront(packed); });
  ++size_;
}

void BlockList::PushBack(std::string_view element, BlockLimits limits) {
  const PackedElement packed(element);
  if (size_ == 0 || !HasCapacity(blocks_.back(), element, limits)) {
    InsertBlock(blocks_.size(), Packed());
  }
  ChangeBlock(blocks_.size() - 1, [&](Packed& block) { block.PushBack(packed); });
  ++size_;
}

void BlockList::AppendBlock(Packed block) {
  size_ += block.count();
  InsertBlock(blocks_.size(), std::move(block));
}

BlockList::Spot BlockList::Find(std::span<const Packed> blocks, size_t size, size_t index) {
  assert(index < size);
  if (index < size / 2) {
    size_t block = 0;
    for (; index >= blocks[block].count(); ++block) index -= blocks[block].count();
    return {block, index};
  }
  size_t from_end = size - index;  // 1 is the last.
  size_t block = blocks.size() - 1;
  for (; from_end > blocks[block].count(); --block) from_end -= blocks[block].count();
  return {block, blocks[block].count() - from_end};
}

BlockList::Spot BlockList::Find(size_t index) const {
  const Spot spot = Find(blocks(), size_, index);
  return {head_ + spot.block, spot.index};
}

void BlockList::Replace(size_t index, std::string_view element, BlockLimits limits) {
  const Spot spot = Find(index);
  const PackedElement packed(element);
  const Packed& block = blocks_[spot.block];
  const Packed::Position position = block.At(spot.index);
  const size_t old_size = static_cast<size_t>(Packed::Next(position) - position);
  const size_t new_bytes = block.bytes() - old_size + packed.stored_size();
  // An element that is alone in its block may be huge, so views take the block instead of a copy.
  if (block.count() == 1 ? views_.empty() : new_bytes <= std::max(limits.bytes, block.bytes())) {
    views_.Notify(&ListView::OnErase, index, size_t{1}, position);
    views_.Notify(&ListView::OnInsert, index);
    return ChangeBlock(spot.block, [&](Packed& changed) { changed.Replace(position, packed); });
  }
  // The element moves into another block.
  InsertBefore(index, element, limits);
  Erase(index + 1, 1);
}

void BlockList::InsertBefore(size_t index, std::string_view element, BlockLimits limits) {
  assert(index <= size_);
  views_.Notify(&ListView::OnInsert, index);
  if (index == 0) return PushFront(element, limits);
  if (index == size_) return PushBack(element, limits);
  const PackedElement packed(element);
  const Spot spot = Find(index);
  const Packed::Position position = blocks_[spot.block].At(spot.index);
  ++size_;
  if (HasCapacity(blocks_[spot.block], element, limits)) {
    return ChangeBlock(spot.block, [&](Packed& block) { block.Insert(position, packed); });
  }
  size_t before = spot.block;  // The element goes to this block's end.
  if (spot.index > 0) {
    SplitBlock(spot);
    if (HasCapacity(blocks_[before], element, limits)) {
      return ChangeBlock(before, [&](Packed& block) { block.PushBack(packed); });
    }
    ++before;
  }
  if (HasCapacity(blocks_[before], element, limits)) {
    return ChangeBlock(before, [&](Packed& block) { block.PushFront(packed); });
  }
  Packed alone;
  alone.PushBack(packed);
  InsertBlock(before, std::move(alone));
}

void BlockList::Erase(size_t first, size_t count) {
  assert(count > 0 && first + count <= size_);
  Spot spot = Find(first);
  size_ -= count;
  if (spot.index > 0) {
    const size_t here = std::min(count, blocks_[spot.block].count() - spot.index);
    ChangeBlock(spot.block, [&](Packed& block) {
      const Packed::Position from = block.At(spot.index);
      views_.Notify(&ListView::OnErase, first, here, from);
      block.Erase(from, block.At(spot.index + here), here);
    });
    count -= here;
    ++spot.block;
  }
  const size_t end = first + count;
  size_t last = spot.block;
  for (; count > 0 && count >= blocks_[last].count(); ++last) count -= blocks_[last].count();
  if (count > 0) {
    views_.Notify(&ListView::OnErase, end - count, count, blocks_[last].begin());
    ChangeBlock(last, [&](Packed& block) { block.Erase(block.begin(), block.At(count), count); });
  }
  if (last == spot.block) return;
  EraseBlocks(spot.block, last, first,
              views_.empty() ? nullptr : std::make_shared<std::vector<Packed>>());
}

BlockList::Taken BlockList::TakeWholeBlocks(size_t first, size_t count) {
  assert(count > 0 && first + count <= size_);
  const Spot spot = Find(first);
  Taken taken{.index = first};
  size_t begin = spot.block;
  if (spot.index > 0) taken.index += blocks_[begin++].count() - spot.index;
  size_t end = begin;
  while (end < blocks_.size() && taken.index + taken.count + blocks_[end].count() <= first + count)
    taken.count += blocks_[end++].count();
  if (end == begin) return {};
  size_ -= taken.count;
  taken.blocks = std::make_shared<std::vector<Packed>>();
  EraseBlocks(begin, end, taken.index, taken.blocks);
  return taken;
}

void BlockList::PutBack(const Taken& taken) {
  assert(taken.index <= size_);
  for (size_t i = 0; i < taken.count && !views_.empty(); ++i)
    views_.Notify(&ListView::OnInsert, taken.index + i);
  size_t at = blocks_.size();
  if (taken.index < size_) {
    const Spot spot = Find(taken.index);
    if (spot.index > 0) SplitBlock(spot);
    at = spot.block + (spot.index > 0 ? 1 : 0);
  }
  size_ += taken.count;
  std::vector<Packed>& blocks = *taken.blocks;
  const auto block = [&, is_shared = taken.blocks.use_count() > 1](size_t i) {
    return is_shared ? blocks[i].Clone() : std::move(blocks[i]);
  };
  // Either end takes one block after another without moving the rest.
  if (taken.index == 0) {
    for (size_t i = blocks.size(); i > 0; --i) InsertBlock(head_, block(i - 1));
  } else {
    for (size_t i = 0; i < blocks.size(); ++i) InsertBlock(at + i, block(i));
  }
}

size_t BlockList::memory_bytes() const {
  return AllocatedSize(blocks_.capacity() * sizeof(Packed)) + block_sizes_.total_bytes();
}

uint64_t BlockList::Defragment(uint64_t cursor, Mover& mover) {
  constexpr size_t kBlocksPerStep = 16;
  if (cursor == 0) mover.Elements(blocks_);
  const size_t end = std::min(head_ + cursor + kBlocksPerStep, blocks_.size());
  for (size_t at = head_ + cursor; at < end; ++at) blocks_[at].Defragment(mover);
  return end == blocks_.size() ? 0 : end - head_;
}

}  // namespace storage
