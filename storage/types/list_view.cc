#include "storage/types/list_view.h"

#include <algorithm>
#include <utility>

#include "storage/types/varint.h"

namespace storage {
namespace {

Packed::Position SkipElements(Packed::Position position, size_t count) {
  for (; count > 0; --count) position = Packed::Next(position);
  return position;
}

}  // namespace

size_t ListView::Patch::SplitAt(size_t offset) {
  size_t at = 0;
  for (; offset > 0; ++at) {
    const Run run = runs[at];
    if (run.kind == Kind::kErased) continue;
    if (offset < run.size) {
      const auto size = static_cast<uint32_t>(offset);
      runs[at].size -= size;
      runs.insert(runs.begin() + static_cast<ptrdiff_t>(at), {run.kind, size});
    }
    offset -= runs[at].size;
  }
  return at;
}

void ListView::Patch::JoinRuns() {
  size_t count = 0;
  for (const Run run : runs) {
    if (count > 0 && runs[count - 1].kind == run.kind) {
      runs[count - 1].size += run.size;
    } else if (run.size > 0) {
      runs[count++] = run;
    }
  }
  runs.resize(count);
}

Packed::Position ListView::Patch::Erase(size_t offset, size_t count, Packed::Position position) {
  const size_t first = SplitAt(offset);
  const size_t last = SplitAt(offset + count);
  size_t erased_offset = 0;
  for (size_t at = 0; at < last; ++at) {
    Run& run = runs[at];
    if (at >= first && run.kind != Kind::kErased) {
      const Packed::Position begin = std::exchange(position, SkipElements(position, run.size));
      run = {Kind::kErased, run.kind == Kind::kSame ? static_cast<uint32_t>(position - begin) : 0};
      erased.insert(erased_offset, begin, run.size);
    }
    if (run.kind == Kind::kErased) erased_offset += run.size;
  }
  return position;
}

size_t ListView::Patch::memory_bytes() const {
  constexpr size_t kMapNodeBytes = 112;
  return kMapNodeBytes + runs.capacity() * sizeof(Run) + erased.capacity();
}

ListView::ListView(const BlockList& list) : list_(list), end_(list.size()) {
  spans_.reserve(list.blocks().size());
  for (const Packed& block : list.blocks()) spans_.push_back(static_cast<uint32_t>(block.count()));
  AppendVarint(queued(), spans_.size());
}

size_t ListView::SeekSpan(size_t index) {
  if (span_.at < unread_.at) span_ = unread_;
  while (index < span_.index) span_.index -= spans_[--span_.at];
  while (index >= span_.index + spans_[span_.at]) span_.index += spans_[span_.at++];
  return index - span_.index;
}

// Changes the patch of span_, and then the caller changes its number of elements.
template <typename Change>
void ListView::ChangePatch(const Change& change) {
  const auto [found, is_new] = patches_.try_emplace(span_.at);
  Patch& patch = found->second;
  if (is_new) {
    patch.block_count = spans_[span_.at];
    patch.runs.push_back({Patch::Kind::kSame, patch.block_count});
  } else {
    preserved_bytes_ -= patch.memory_bytes();
  }
  change(patch);
  patch.JoinRuns();
  if (patch.runs.size() == 1) patch.erased.shrink_to_fit();  // A queue has popped the whole block.
  preserved_bytes_ += patch.memory_bytes();
}

void ListView::OnInsert(size_t index) {
  block_ = {};
  if (index >= end_) return;
  ++end_;
  if (index <= unread_.index) {
    ++unread_.index;
    ++span_.index;
    return;
  }
  const size_t offset = SeekSpan(index - 1) + 1;
  ChangePatch([offset](Patch& patch) {
    const auto at = static_cast<ptrdiff_t>(patch.SplitAt(offset));
    patch.runs.insert(patch.runs.begin() + at, {Patch::Kind::kInserted, 1});
  });
  ++spans_[span_.at];
}

void ListView::OnErase(size_t index, size_t count, Packed::Position position) {
  block_ = {};
  for (size_t here = 0; count > 0 && index < end_; count -= here, end_ -= here) {
    if (index < unread_.index) {
      here = std::min(count, unread_.index - index);
      if (here < count) position = SkipElements(position, here);
      unread_.index -= here;
      span_.index -= here;
      continue;
    }
    const size_t offset = SeekSpan(index);
    here = std::min(count, spans_[span_.at] - offset);
    ChangePatch([&](Patch& patch) { position = patch.Erase(offset, here, position); });
    spans_[span_.at] -= static_cast<uint32_t>(here);
  }
}

// If the elements are exactly an unread block, takes them out of its span without a copy.
bool ListView::EraseIfWhole(size_t index, size_t count) {
  if (index < unread_.index || index >= end_ || SeekSpan(index) != 0) return false;
  if (const auto patch = patches_.find(span_.at); patch != patches_.end()) {
    Patch::Run& run = patch->second.runs.front();
    if (run.kind != Patch::Kind::kSame || run.size != count || patch->second.block_count != count)
      return false;
    run.size = 0;
  } else if (spans_[span_.at] != count) {
    return false;
  }
  spans_[span_.at] -= static_cast<uint32_t>(count);
  end_ -= count;
  return true;
}

void ListView::OnEraseBlocks(size_t index, const SharedBlocks& blocks) {
  block_ = {};
  auto last = moved_.end();
  for (size_t at = 0; at < blocks->size(); ++at) {
    const Packed& block = (*blocks)[at];
    if (!EraseIfWhole(index, block.count())) {
      OnErase(index, block.count(), block.begin());
      last = moved_.end();
      continue;
    }
    if (last == moved_.end() || last->first + last->second.count != span_.at)
      last = moved_.emplace(span_.at, Moved{blocks, at, 0}).first;
    ++last->second.count;
    preserved_bytes_ += block.memory_bytes();
  }
}

bool ListView::Step() {
  if (spans_.empty()) return true;
  const bool is_moved = !moved_.empty() && moved_.begin()->first <= unread_.at;
  if (!(is_moved ? PutMoved() : PutSpan())) return false;
  if (const auto patch = patches_.extract(unread_.at))
    preserved_bytes_ -= patch.mapped().memory_bytes();
  unread_.index += spans_[unread_.at++];
  return unread_.at == spans_.size();
}

bool ListView::PutMoved() {
  Moved& moved = moved_.begin()->second;
  Packed& block = (*moved.blocks)[moved.first];
  PutNumber(block.count());
  PutNumber(block.bytes());
  Put(block.raw());
  if (!EndRecord()) return false;
  preserved_bytes_ -= block.memory_bytes();
  if (moved.blocks.use_count() == 1) block = Packed();
  ++moved.first;
  if (--moved.count == 0) moved_.erase(moved_.begin());
  return true;
}

bool ListView::PutSpan() {
  pieces_.clear();
  if (const auto patch = patches_.find(unread_.at); patch == patches_.end()) {
    PutNumber(spans_[unread_.at]);
    ViewElements(unread_.index, spans_[unread_.at]);
  } else {
    PutNumber(patch->second.block_count);
    size_t index = unread_.index;
    const char* erased = patch->second.erased.data();
    for (const Patch::Run& run : patch->second.runs) {
      if (run.kind == Patch::Kind::kErased) {
        pieces_.emplace_back(erased, run.size);
        erased += run.size;
        continue;
      }
      if (run.kind == Patch::Kind::kSame) ViewElements(index, run.size);
      index += run.size;
    }
  }
  size_t bytes = 0;
  for (const std::string_view piece : pieces_) bytes += piece.size();
  PutNumber(bytes);
  for (const std::string_view piece : pieces_) Put(piece);
  return EndRecord();
}

// Adds the bytes of these elements of the list to pieces_.
void ListView::ViewElements(size_t index, size_t count) {
  const std::span<const Packed> blocks = list_.blocks();
  while (index < block_.index) block_.index -= blocks[--block_.at].count();
  while (count > 0) {
    while (index >= block_.index + blocks[block_.at].count())
      block_.index += blocks[block_.at++].count();
    const Packed& block = blocks[block_.at];
    const size_t offset = index - block_.index;
    const size_t here = std::min(count, block.count() - offset);
    pieces_.emplace_back(block.At(offset), block.At(offset + here));
    index += here;
    count -= here;
  }
}

}  // namespace storage
