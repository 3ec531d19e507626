#include "storage/types/stream.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/types/mover.h"
#include "storage/types/stream_view.h"

namespace storage {

template <typename Change>
void Stream::ChangeBlock(StreamBlock& block, const Change& change) {
  size_ -= block.size();
  block_sizes_.Remove(block.memory_bytes());
  change(block);
  size_ += block.size();
  block_sizes_.Add(block.memory_bytes());
}

void Stream::Append(StreamId id, Pairs pairs, const StreamLimits& limits) {
  assert(last_id_ < id);
  assert(!pairs.empty() && pairs.size() % 2 == 0);
  size_t text_bytes = 0;
  for (const std::string_view text : pairs) text_bytes += text.size();
  JournalCounters();
  if (size_ > 0 && blocks_.back().HasCapacity(text_bytes, limits)) {
    JournalLastBlock();
    ChangeBlock(blocks_.back(), [&](StreamBlock& block) { block.Append(id, pairs); });
  } else {
    if (size_ > 0) ChangeBlock(blocks_.back(), [](StreamBlock& block) { block.Close(); });
    InsertBlock(blocks().size(), StreamBlock(id, pairs));
    if (journal_ != nullptr) {
      journal_->Add([](Stream& stream) { stream.DropBlock(stream.blocks_.size() - 1); });
    }
  }
  ++entries_added_;
  last_id_ = id;
}

void Stream::set_last_id(StreamId id) {
  JournalCounters();
  last_id_ = id;
  if (size_ == 0) return;
  JournalLastBlock();
  blocks_.back().ForgetErasedAbove(id);
}

void Stream::set_max_deleted_id(StreamId id) {
  JournalCounters();
  max_deleted_id_ = id;
}

void Stream::set_entries_added(uint64_t count) {
  JournalCounters();
  entries_added_ = count;
}

void Stream::JournalCounters() {
  if (journal_ == nullptr) return;
  journal_->Add(
      [last = last_id_, deleted = max_deleted_id_, added = entries_added_](Stream& stream) {
        stream.last_id_ = last;
        stream.max_deleted_id_ = deleted;
        stream.entries_added_ = added;
      });
}

void Stream::JournalLastBlock() {
  views_.Notify(&StreamView::BeforeBlockChange, blocks_.back());
  if (journal_ == nullptr) return;
  journal_->Add([mark = blocks_.back().mark()](Stream& stream) {
    stream.views_.Notify(&StreamView::BeforeBlockChange, stream.blocks_.back());
    stream.ChangeBlock(stream.blocks_.back(), [&](StreamBlock& block) { block.ReturnTo(mark); });
  });
}

size_t Stream::BlockFor(StreamId id) const {
  const auto position = std::lower_bound(
      blocks_.begin() + static_cast<ptrdiff_t>(head_), blocks_.end(), id,
      [](const StreamBlock& block, StreamId wanted) { return block.last_id() < wanted; });
  return static_cast<size_t>(position - blocks_.begin());
}

void Stream::DropBlock(size_t at) {
  size_ -= blocks_[at].size();
  block_sizes_.Remove(blocks_[at].memory_bytes());
  const size_t index = at - head_;
  if (!views_.empty()) {
    const auto block = std::make_shared<const StreamBlock>(std::move(blocks_[at]));
    views_.Notify(&StreamView::OnBlockDropped, block);
    if (journal_ != nullptr)
      journal_->Add([index, block](Stream& stream) { stream.InsertBlock(index, *block); });
  } else if (journal_ != nullptr) {
    journal_->Add([index, block = std::move(blocks_[at])](Stream& stream) mutable {
      stream.InsertBlock(index, std::move(block));
    });
  }
  if (at == head_) return DropFirstBlock();
  blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(at));
}

void Stream::DropFirstBlock() {
  blocks_[head_] = StreamBlock();
  ++head_;
  if (head_ * 2 < blocks_.size()) return;
  blocks_.erase(blocks_.begin(), blocks_.begin() + static_cast<ptrdiff_t>(head_));
  head_ = 0;
  if (blocks_.size() < blocks_.capacity() / 4) blocks_.shrink_to_fit();
}

void Stream::InsertBlock(size_t index, StreamBlock block) {
  views_.Notify(&StreamView::OnBlockAdded, block);
  block_sizes_.Add(block.memory_bytes());
  size_ += block.size();
  if (index > 0) {
    blocks_.insert(blocks_.begin() + static_cast<ptrdiff_t>(head_ + index), std::move(block));
    return;
  }
  if (head_ == 0) {  // Make many free slots at once, since a trim may have dropped many blocks.
    const size_t used = blocks_.size();
    head_ = used / 2 + 1;
    blocks_.resize(used + head_);
    std::rotate(blocks_.begin(), blocks_.begin() + static_cast<ptrdiff_t>(used), blocks_.end());
  }
  blocks_[--head_] = std::move(block);
}

void Stream::EraseFromBlock(size_t at, StreamBlock::Position first, StreamBlock::Position last,
                            size_t entries) {
  StreamBlock& block = blocks_[at];
  views_.Notify(&StreamView::BeforeErase, block, first - block.begin(), block.BytesOf(first, last),
                entries);
  if (journal_ != nullptr) {
    journal_->Add([index = at - head_, offset = first - block.begin(), entries,
                   bytes = journal_->Copy(block.BytesOf(first, last))](Stream& stream) {
      stream.ChangeBlock(stream.blocks_[stream.head_ + index], [&](StreamBlock& changed) {
        stream.views_.Notify(&StreamView::BeforeBlockChange, changed);
        changed.Reinsert(offset, bytes, entries);
      });
    });
  }
  ChangeBlock(block, [&](StreamBlock& changed) { changed.Erase(first, last, entries); });
}

bool Stream::Erase(StreamId id) {
  const size_t at = BlockFor(id);
  if (at == blocks_.size()) return false;
  const StreamBlock& block = blocks_[at];
  const StreamBlock::Position position = block.LowerBound(id);
  if (position == block.end() || block.IdAt(position) != id) return false;
  if (block.size() == 1) {
    DropBlock(at);
  } else {
    EraseFromBlock(at, position, block.Next(position), 1);
  }
  set_max_deleted_id(std::max(max_deleted_id_, id));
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

  const StreamBlock& block = blocks_[head_];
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
    EraseFromBlock(head_, block.begin(), position, count);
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
  views_.Notify(&StreamView::BeforeGroup, name);
  const auto [position, added] = groups_.try_emplace(std::pmr::string(name, &memory_), *this);
  if (!added) return nullptr;
  position->second.name_ = position->first;
  name_bytes_ += BytesOfName(name);
  if (journal_ != nullptr) {
    journal_->Add([group = journal_->Copy(name)](Stream& stream) { stream.DeleteGroup(group); });
  }
  return &position->second;
}

bool Stream::DeleteGroup(std::string_view name) {
  const auto position = groups_.find(name);
  if (position == groups_.end()) return false;
  if (journal_ != nullptr || !views_.empty()) position->second.Clear();
  if (journal_ != nullptr) {
    journal_->Add([group = journal_->Copy(name)](Stream& stream) { stream.AddGroup(group); });
  }
  for (const auto& consumer : position->second.consumers())
    name_bytes_ -= BytesOfName(consumer.first);
  name_bytes_ -= BytesOfName(name);
  groups_.erase(position);
  return true;
}

StreamProducers& Stream::TrackProducers() {
  if (producers_) return *producers_;
  if (journal_ != nullptr) journal_->Add([](Stream& stream) { stream.ForgetProducers(); });
  producers_ = std::make_unique<StreamProducers>(*this, &memory_);
  return *producers_;
}

void Stream::ForgetProducers() {
  assert(journal_ == nullptr);
  if (producers_ && !views_.empty()) producers_->Clear();
  producers_.reset();
}

// A cursor cannot name a consumer, so this is one step.
void Stream::DefragmentGroups(Mover& mover) {
  size_t names_left = kMovedNamesMax;
  for (auto group = groups_.begin(); group != groups_.end() && names_left > 0; ++group) {
    group = mover.Named(groups_, group);
    group->second.name_ = group->first;
    --names_left;
    names_left -= group->second.Defragment(names_left, mover);
  }
}

uint64_t Stream::Defragment(uint64_t cursor, Mover& mover) {
  constexpr size_t kBlocksPerStep = 16;
  if (cursor == 0) {
    mover.Elements(blocks_);
    DefragmentGroups(mover);
  }
  const size_t end = std::min(head_ + cursor + kBlocksPerStep, blocks_.size());
  for (size_t at = head_ + cursor; at < end; ++at) blocks_[at].Defragment(mover);
  return end == blocks_.size() ? 0 : end - head_;
}

}  // namespace storage
