#include "storage/types/stream.h"

#include <algorithm>
#include <cassert>

namespace storage {

void Stream::Append(StreamId id, Pairs pairs, const StreamLimits& limits) {
  assert(last_id_ < id);
  assert(!pairs.empty() && pairs.size() % 2 == 0);
  size_t text_bytes = 0;
  for (const std::string_view text : pairs) text_bytes += text.size();
  if (size_ > 0 && blocks_.back().HasCapacity(text_bytes, limits)) {
    blocks_.back().Append(id, pairs);
  } else {
    if (size_ > 0) blocks_.back().Close();
    blocks_.emplace_back(id, pairs, &memory_);
  }
  ++size_;
  ++entries_added_;
  last_id_ = id;
}

void Stream::set_last_id(StreamId id) {
  last_id_ = id;
  if (size_ > 0) blocks_.back().ForgetErasedAbove(id);
}

size_t Stream::BlockFor(StreamId id) const {
  const auto position = std::lower_bound(
      blocks_.begin() + static_cast<ptrdiff_t>(head_), blocks_.end(), id,
      [](const StreamBlock& block, StreamId wanted) { return block.last_id() < wanted; });
  return static_cast<size_t>(position - blocks_.begin());
}

void Stream::DropBlock(size_t at) {
  size_ -= blocks_[at].size();
  if (at == head_) return DropFirstBlock();
  blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(at));
}

void Stream::DropFirstBlock() {
  blocks_[head_] = StreamBlock(&memory_);
  ++head_;
  if (head_ * 2 < blocks_.size()) return;
  blocks_.erase(blocks_.begin(), blocks_.begin() + static_cast<ptrdiff_t>(head_));
  head_ = 0;
  if (blocks_.size() < blocks_.capacity() / 4) blocks_.shrink_to_fit();
}

bool Stream::Erase(StreamId id) {
  const size_t at = BlockFor(id);
  if (at == blocks_.size()) return false;
  StreamBlock& block = blocks_[at];
  const StreamBlock::Position position = block.LowerBound(id);
  if (position == block.end() || block.IdAt(position) != id) return false;
  if (block.size() == 1) {
    DropBlock(at);
  } else {
    block.Erase(position, block.Next(position), 1);
    --size_;
  }
  max_deleted_id_ = std::max(max_deleted_id_, id);
  return true;
}

Stream::TrimStep Stream::NextStep(const Trim& trim, size_t taken) const {
  if (size_ == 0) return TrimStep::kNone;
  const StreamBlock& block = blocks_[head_];
  const size_t excess = size_ - std::min(size_, trim.length_max);
  if (excess == 0 && block.IdAt(block.begin()) >= trim.first) return TrimStep::kNone;
  if (trim.limit != 0 && taken + block.size() > trim.limit) return TrimStep::kNone;
  if (excess >= block.size() || block.last_id() < trim.first) return TrimStep::kBlock;
  return trim.whole_blocks ? TrimStep::kNone : TrimStep::kEntries;
}

size_t Stream::TrimTo(const Trim& trim) {
  const size_t before = size_;
  TrimStep step = NextStep(trim, 0);
  for (; step == TrimStep::kBlock; step = NextStep(trim, before - size_)) DropBlock(head_);
  if (step == TrimStep::kNone) return before - size_;

  StreamBlock& block = blocks_[head_];
  const size_t excess = size_ - std::min(size_, trim.length_max);
  StreamBlock::Position position = block.begin();
  size_t count = 0;
  while (position != block.end() && (count < excess || block.IdAt(position) < trim.first)) {
    position = block.Next(position);
    ++count;
  }
  if (position == block.end()) {  // The block's higher ids belonged to erased entries.
    DropBlock(head_);
  } else {
    block.Erase(block.begin(), position, count);
    size_ -= count;
  }
  return before - size_;
}

size_t Stream::Count(StreamId first, StreamId last, size_t at_most) const {
  size_t count = 0;
  for (size_t at = BlockFor(first); at < blocks_.size() && count < at_most; ++at) {
    const StreamBlock& block = blocks_[at];
    if (block.base() > last) break;
    if (block.base() >= first && block.last_id() <= last) {
      count += block.size();
      continue;
    }
    StreamBlock::Position position = block.LowerBound(first);
    for (; position != block.end() && count < at_most; position = block.Next(position)) {
      if (block.IdAt(position) > last) return count;
      ++count;
    }
  }
  return std::min(count, at_most);
}

void Stream::ForRange(StreamId first, StreamId last, bool reverse, EntryVisitor visit) const {
  if (!reverse) {
    for (size_t at = BlockFor(first); at < blocks_.size(); ++at) {
      const StreamBlock& block = blocks_[at];
      for (auto position = block.LowerBound(first); position != block.end();
           position = block.Next(position)) {
        const StreamEntry entry = block.At(position);
        if (entry.id > last || !visit(entry)) return;
      }
    }
    return;
  }
  // Entries can only be read forwards, so collect their positions first.
  std::vector<StreamBlock::Position> positions;
  for (size_t at = std::min(BlockFor(last) + 1, blocks_.size()); at > head_; --at) {
    const StreamBlock& block = blocks_[at - 1];
    if (block.last_id() < first) return;
    positions.clear();
    for (auto position = block.begin(); position != block.end(); position = block.Next(position)) {
      positions.push_back(position);
    }
    for (size_t i = positions.size(); i > 0; --i) {
      const StreamEntry entry = block.At(positions[i - 1]);
      if (entry.id > last) continue;
      if (entry.id < first || !visit(entry)) return;
    }
  }
}

StreamId Stream::first_id() const {
  return size_ > 0 ? blocks_[head_].IdAt(blocks_[head_].begin()) : kStreamIdMin;
}

std::vector<StreamId> Stream::BlockIds() const {
  std::vector<StreamId> ids;
  for (size_t at = head_; at < blocks_.size(); ++at) ids.push_back(blocks_[at].base());
  return ids;
}

StreamGroup* Stream::FindGroup(std::string_view name) {
  const auto position = groups_.find(name);
  return position != groups_.end() ? &position->second : nullptr;
}

StreamGroup* Stream::AddGroup(std::string_view name) {
  const auto [position, added] = groups_.try_emplace(std::pmr::string(name, &memory_));
  return added ? &position->second : nullptr;
}

bool Stream::DeleteGroup(std::string_view name) {
  const auto position = groups_.find(name);
  if (position == groups_.end()) return false;
  groups_.erase(position);
  return true;
}

}  // namespace storage
