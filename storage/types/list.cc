#include "storage/types/list.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/types/block_list.h"
#include "storage/types/journal.h"
#include "storage/types/list_view.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"
#include "storage/types/varint.h"

namespace storage {

namespace {

BlockLimits LimitsOf(const Thresholds& thresholds) {
  return {.bytes = thresholds.list_block_bytes, .entries = thresholds.list_block_entries};
}

}  // namespace

struct List::Full {
  BlockList list;
  // Those of the last insertion. Elements that an undo puts back are packed within them.
  BlockLimits limits = LimitsOf(kDefaultThresholds);
  Journal<List>* journal = nullptr;
};

List::List() : packed_() {}
List::List(List&& other) noexcept : packed_() { *this = std::move(other); }

List::~List() {
  if (!packed()) TakeFull();
  packed_.~Packed();
}

std::unique_ptr<List::Full> List::TakeFull() {
  std::unique_ptr<Full> full(full_.get());
  new (&packed_) Packed();
  return full;
}

void List::SetFull(std::unique_ptr<Full> full) {
  if (!packed()) TakeFull();
  packed_.~Packed();
  new (&full_) FullPointer(full.release());
}

List& List::operator=(List&& other) noexcept {
  assert(packed() || full_->journal == nullptr);  // This could not be undone.
  assert(packed() || full_->list.views().empty());
  if (!packed()) TakeFull();
  if (other.packed()) {
    packed_ = std::move(other.packed_);
  } else {
    SetFull(other.TakeFull());
  }
  return *this;
}

void List::set_journal(Journal<List>* journal) { full_->journal = journal; }

size_t List::size() const { return packed() ? packed_.count() : full_->list.size(); }

std::span<const Packed> List::blocks() const {
  if (!packed()) return full_->list.blocks();
  return {&packed_, std::min<size_t>(packed_.count(), 1)};
}

void List::ConvertFor(std::span<const std::string_view> elements, const Thresholds& thresholds) {
  if (!packed()) return;
  size_t bytes = 0;
  for (const std::string_view element : elements) bytes += element.size();
  if (!LimitsOf(thresholds).Allow(packed_, bytes, elements.size())) ConvertToBlocks();
}

void List::ConvertToBlocks() {
  auto full = std::make_unique<Full>();
  if (packed_.count() > 0) full->list.AppendBlock(std::exchange(packed_, {}));
  SetFull(std::move(full));
}

void List::PackIfSmall(const Thresholds& thresholds) {
  if (packed() || blocks().size() != 1 || !full_->list.views().empty()) return;
  // As in Redis, a limit of entries is halved instead of that of bytes.
  BlockLimits half = LimitsOf(thresholds);
  (half.entries == SIZE_MAX ? half.bytes : half.entries) /= 2;
  if (!half.Allow(blocks().front(), 0, 0)) return;
  std::unique_ptr<Full> full = TakeFull();
  packed_.Append(full->list.blocks().front());
  // This step also takes back whatever happens to the packed list afterwards.
  if (Journal<List>* journal = std::exchange(full->journal, nullptr)) {
    journal->Add([full = std::move(full)](List& list) mutable { list.SetFull(std::move(full)); });
  }
}

void List::Push(std::span<const std::string_view> elements, bool to_front,
                const Thresholds& thresholds) {
  ConvertFor(elements, thresholds);
  for (const std::string_view element : elements)
    Insert(to_front ? 0 : size(), element, thresholds);
}

void List::InsertBefore(size_t index, std::string_view element, const Thresholds& thresholds) {
  ConvertFor({&element, 1}, thresholds);
  Insert(index, element, thresholds);
}

void List::Insert(size_t index, std::string_view element, const Thresholds& thresholds) {
  assert(index <= size());
  if (packed()) {
    packed_.Insert(packed_.At(index), PackedElement(element));
    return;
  }
  if (full_->journal != nullptr) [[unlikely]]
    full_->journal->Add([index](List& list) { list.Erase(index, 1); });
  full_->limits = LimitsOf(thresholds);
  full_->list.InsertBefore(index, element, full_->limits);
}

void List::Replace(size_t index, std::string_view element, const Thresholds& thresholds) {
  assert(index < size());
  ConvertFor({&element, 1}, thresholds);
  if (packed()) {
    packed_.Replace(packed_.At(index), PackedElement(element));
    return;
  }
  if (Journal<List>* journal = full_->journal) [[unlikely]] {
    IntegerBuffer digits;
    journal->Add([index, old = journal->Copy(*At(index, digits))](List& list) {
      list.full_->list.Replace(index, old, list.full_->limits);
    });
  }
  full_->list.Replace(index, element, LimitsOf(thresholds));
}

std::string List::Take(size_t index) {
  assert(index < size());
  IntegerBuffer digits;
  std::string element(*At(index, digits));
  Erase(index, 1);
  return element;
}

void List::Erase(size_t first, size_t count) {
  if (first >= size()) return;
  count = std::min(count, size() - first);
  if (count == 0) return;
  if (packed()) {
    packed_.Erase(packed_.At(first), packed_.At(first + count), count);
    return;
  }
  if (full_->journal != nullptr) [[unlikely]]
    return EraseUndoably(first, count);
  full_->list.Erase(first, count);
}

// The journal takes over whole blocks, and copies only from the two blocks around them.
void List::EraseUndoably(size_t first, size_t count) {
  if (BlockList::Taken taken = full_->list.TakeWholeBlocks(first, count); taken.count > 0) {
    count -= taken.count;
    full_->journal->Add(
        [taken = std::move(taken)](List& list) { list.full_->list.PutBack(taken); });
  }
  if (count == 0) return;
  RecordErase(first, count);
  full_->list.Erase(first, count);
}

// One step has the element and the distances between the indexes, which take less than was erased.
void List::EraseEqual(std::span<const size_t> indexes, std::string_view element) {
  if (packed() || full_->journal == nullptr) {
    for (const size_t index : indexes) Erase(index, 1);
    return;
  }
  std::string distances;
  size_t previous = 0;
  for (size_t i = indexes.size(); i > 0; --i) {
    AppendVarint(distances, indexes[i - 1] - previous);
    previous = indexes[i - 1];
  }
  Journal<List>& journal = *full_->journal;
  journal.Add([erased = journal.Copy(element), kept = journal.Copy(distances)](List& list) {
    size_t index = 0;
    for (std::string_view rest = kept; !rest.empty();) {
      index += *TakeVarint(rest);
      list.full_->list.InsertBefore(index, erased, list.full_->limits);
    }
  });
  for (const size_t index : indexes) full_->list.Erase(index, 1);
}

// The elements return in the order that lets them be pushed, if they were at either end.
void List::RecordErase(size_t first, size_t count) {
  const bool at_front = first == 0;
  std::string erased;
  ForRangeWhile(first, first + count - 1, /*reverse=*/at_front, [&](std::string_view element) {
    AppendString(erased, element);
    return true;
  });
  full_->journal->Add([first, at_front, erased = std::move(erased)](List& list) {
    size_t index = first;
    for (std::string_view rest = erased; !rest.empty(); index += at_front ? 0 : 1)
      list.full_->list.InsertBefore(index, *TakeString(rest), list.full_->limits);
  });
}

std::optional<std::string_view> List::At(size_t index, IntegerBuffer& buffer) const {
  if (index >= size()) return std::nullopt;
  const BlockList::Spot spot = BlockList::Find(blocks(), size(), index);
  return Packed::Read(blocks()[spot.block].At(spot.index), buffer);
}

void List::ForRange(size_t first, size_t last,
                    base::FunctionRef<void(std::string_view)> visit) const {
  ForRangeWhile(first, last, false, [&](std::string_view element) {
    visit(element);
    return true;
  });
}

void List::ForRangeWhile(size_t first, size_t last, bool reverse,
                         base::FunctionRef<bool(std::string_view)> visit) const {
  assert(first <= last);
  IntegerBuffer digits;
  size_t left = last - first + 1;
  const BlockList::Spot spot = BlockList::Find(blocks(), size(), reverse ? last : first);
  const Packed* block = &blocks()[spot.block];
  Packed::Position position = block->At(spot.index);
  Packed::Position end = block->end();
  for (; visit(Packed::Read(position, digits)) && --left > 0;) {
    if (reverse) {
      if (position == block->begin()) position = (--block)->end();
      position = Packed::Previous(position);
    } else {
      position = Packed::Next(position);
      if (position != end) continue;
      position = (++block)->begin();
      end = block->end();
    }
  }
}

void List::ForEachBlock(base::FunctionRef<void(const Packed&)> visit) const {
  for (const Packed& block : blocks()) visit(block);
}

List List::Clone() const {
  List clone;
  if (packed()) {
    clone.packed_ = packed_.Clone();
    return clone;
  }
  clone.ConvertToBlocks();
  for (const Packed& block : blocks()) clone.full_->list.AppendBlock(block.Clone());
  return clone;
}

size_t List::longest_record_bytes() const { return full_->list.longest_block_bytes(); }

size_t List::memory_bytes() const {
  if (packed()) return packed_.memory_bytes();
  return AllocatedSize(sizeof(Full)) + full_->list.memory_bytes();
}

// blocks varint, then of each: elements varint | bytes varint | the bytes
uint64_t List::EncodePart(uint64_t cursor, std::string& out) const {
  const size_t count = blocks().size();
  if (cursor == 0) AppendVarint(out, count);
  if (count == 0) return 0;
  const Packed& block = blocks()[cursor];
  AppendVarint(out, block.count());
  AppendString(out, block.raw());
  return (cursor + 1) % count;
}

std::unique_ptr<ValueView> List::OpenView() const {
  auto view = std::make_unique<ListView>(full_->list);
  full_->list.views().Add(*view);
  return view;
}

void List::AppendBlock(Packed block, bool is_only) {
  // As when Redis loads a list, one block is a packed list, unless it is one oversized element.
  if (is_only && (block.count() > 1 || LimitsOf(kDefaultThresholds).Allow(block, 0, 0))) {
    packed_ = std::move(block);
    return;
  }
  if (packed()) ConvertToBlocks();
  full_->list.AppendBlock(std::move(block));
}

uint64_t List::Defragment(uint64_t cursor, Mover& mover) {
  if (packed()) {
    packed_.Defragment(mover);
    return 0;
  }
  if (cursor == 0) full_ = FullPointer(mover.Object(full_.get()));
  return full_->list.Defragment(cursor, mover);
}

}  // namespace storage
