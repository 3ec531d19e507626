#include "server/families/json/blocks.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/little_endian.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"
#include "storage/types/varint.h"

namespace server::json {
namespace {

constexpr size_t kBlockBytes = 1024;  // What a split aims at.
constexpr size_t kSmallBlockBytes = 256;
constexpr size_t kMaxUnindexedBlocks = 3;

constexpr uint32_t kEmptySlot = 0;
constexpr uint32_t kTombstone = 1;
constexpr uint32_t kSlotBlockMask = (1 << 24) - 1;
static_assert(kMaxBlocks == kSlotBlockMask - 2);

uint32_t SlotValue(uint64_t hash, uint32_t block) {
  return static_cast<uint32_t>(hash) << 24 | (block + 2);
}
size_t FirstSlot(uint64_t hash, size_t slots) { return (hash >> 32) * slots >> 32; }
size_t NextSlot(size_t slot, size_t slots) { return slot + 1 == slots ? 0 : slot + 1; }

uint32_t CountEntries(std::string_view entries, bool named) {
  uint32_t count = 0;
  for (Cursor entry(entries, named); entry.Next();) ++count;
  return count;
}

std::vector<std::string_view> SplitEntries(std::string_view entries, bool named) {
  std::vector<std::string_view> pieces;
  const size_t last_piece_max =
      entries.size() <= kMaxPackedBytes ? kMaxPackedBytes : kBlockBytes + kSmallBlockBytes;
  while (entries.size() > last_piece_max) {
    size_t size = 0;
    for (Cursor entry(entries, named); entry.Next(); size += entry.entry().size()) {
      if (size > 0 && size + entry.entry().size() > kBlockBytes) break;
    }
    pieces.push_back(entries.substr(0, size));
    entries.remove_prefix(size);
  }
  if (!entries.empty()) pieces.push_back(entries);
  return pieces;
}

std::string Replaced(std::string_view whole, std::string_view part, std::string_view with) {
  return std::string(whole).replace(static_cast<size_t>(part.data() - whole.data()), part.size(),
                                    with);
}

// Only blocks with a long entry make a chunk long, so a change of any other block needs no sum.
size_t OversizeOfChunk(const Blocks& blocks, uint32_t block) {
  const size_t first = block - block % kBlocksPerChunk;
  const size_t end = std::min(first + kBlocksPerChunk, blocks.part_count() / 2);
  size_t bytes = 0;
  for (auto each = static_cast<uint32_t>(first); each < end; ++each) {
    if (const size_t size = blocks.entries(each).size(); size > kMaxPackedBytes) bytes += size;
  }
  return bytes;
}

}  // namespace

RawBytes AllocateBytes(size_t size) {
  RawBytes data(static_cast<char*>(std::malloc(size)));
  if (data == nullptr) std::abort();  // As everywhere in the keyspace.
  return data;
}

size_t Bytes::memory_bytes() const { return storage::AllocatedSize(size_); }

void Bytes::Replace(std::string_view part, std::string_view with) {
  const auto offset = static_cast<size_t>(part.data() - data_.get());
  if (part.size() == with.size()) {
    with.copy(data_.get() + offset, with.size());
    return;
  }
  const size_t size = size_ - part.size() + with.size();
  RawBytes data;
  if (size > 0) {
    data = AllocateBytes(size);
    view().copy(data.get(), offset);
    with.copy(data.get() + offset, with.size());
    view().copy(data.get() + offset + with.size(), size_, offset + part.size());
  }
  data_ = std::move(data);
  size_ = size;
}

void Bytes::Defragment(storage::Mover& mover) { data_.reset(mover.Block(data_.release(), size_)); }

size_t Blocks::Container::memory_bytes() const {
  return storage::AllocatedSize(sizeof(Container)) +
         storage::AllocatedSize(slots.capacity() * sizeof(uint32_t));
}

// The address is a seed that clients cannot know. No reply or encoding depends on the table.
uint64_t Blocks::Container::Hash(std::string_view name) const {
  return XXH3_64bits_withSeed(name.data(), name.size(), reinterpret_cast<uintptr_t>(this));
}

void Blocks::Container::AddNames(uint32_t block, std::string_view added) {
  if (slots.empty()) return;
  for (Cursor entry(added, true); entry.Next();) {
    const uint64_t hash = Hash(entry.name());
    size_t slot = FirstSlot(hash, slots.size());
    while (slots[slot] > kTombstone) slot = NextSlot(slot, slots.size());
    if (slots[slot] == kEmptySlot) ++used_slots;
    slots[slot] = SlotValue(hash, block);
  }
}

// This may take the equal slot of another name. That name then finds ours, further on in the run.
void Blocks::Container::RemoveNames(uint32_t block, std::string_view removed) {
  if (slots.empty()) return;
  for (Cursor entry(removed, true); entry.Next();) {
    const uint64_t hash = Hash(entry.name());
    size_t slot = FirstSlot(hash, slots.size());
    for (; slots[slot] != SlotValue(hash, block); slot = NextSlot(slot, slots.size())) {
      assert(slots[slot] != kEmptySlot);  // Every name is in the table.
    }
    slots[slot] = kTombstone;
  }
}

std::optional<uint32_t> Blocks::next(uint32_t block) const {
  if (blocks_[block].next == kNoBlock) return std::nullopt;
  return blocks_[block].next;
}

Blocks::Location Blocks::Locate(uint32_t id, uint32_t position) const {
  return position == 0 ? Location{id, 0} : order_.Locate(blocks_[id].container->root, position);
}

std::optional<Child> Blocks::FindInBlock(uint32_t block, std::string_view name) const {
  for (Cursor entry(entries(block), true, this); entry.Next();) {
    if (entry.name() == name) return Child{entry.position(), entry.value()};
  }
  return std::nullopt;
}

std::optional<Child> Blocks::Find(uint32_t id, std::string_view name) const {
  const Container& container = *blocks_[id].container;
  const auto search = [&](uint32_t block) {
    std::optional<Child> child = FindInBlock(block, name);
    if (child) child->position += order_.FirstPosition(block);
    return child;
  };
  const std::vector<uint32_t>& slots = container.slots;
  if (slots.empty()) {
    for (uint32_t block = container.id; block != kNoBlock; block = blocks_[block].next) {
      if (const std::optional<Child> child = search(block)) return child;
    }
    return std::nullopt;
  }
  const uint64_t hash = container.Hash(name);
  for (size_t slot = FirstSlot(hash, slots.size()); slots[slot] != kEmptySlot;
       slot = NextSlot(slot, slots.size())) {
    const uint32_t block = (slots[slot] & kSlotBlockMask) - 2;
    if (slots[slot] == kTombstone || slots[slot] != SlotValue(hash, block)) continue;
    if (const std::optional<Child> child = search(block)) return child;
  }
  return std::nullopt;
}

uint32_t Blocks::Allocate() {
  if (free_.empty()) {
    assert(blocks_.size() < kMaxBlocks);  // The limit on a document's size is reached before.
    free_.push_back(static_cast<uint32_t>(blocks_.size()));
    blocks_.Push({});
    order_.AddBlock();
  }
  const uint32_t block = free_.back();
  free_.pop_back();
  Link(block, kNoBlock);
  return block;
}

void Blocks::FreeBlock(uint32_t block) {
  Write(block, entries(block), {});
  Link(block, kFreeBlock);
  order_.Reset(block);
  free_.push_back(block);
}

void Blocks::Write(uint32_t block, std::string_view part, std::string_view with) {
  Bytes& bytes = blocks_[block].bytes;
  views_.BeforeSplice(2 * size_t{block} + 1, {bytes.view(), part, with});
  const size_t size = bytes.view().size();
  const bool is_oversize = std::max(size, size - part.size() + with.size()) > kMaxPackedBytes;
  if (is_oversize) chunk_sizes_.Remove(OversizeOfChunk(*this, block));
  owned_bytes_ -= bytes.memory_bytes();
  bytes.Replace(part, with);
  owned_bytes_ += bytes.memory_bytes();
  if (is_oversize) chunk_sizes_.Add(OversizeOfChunk(*this, block));
}

void Blocks::Link(uint32_t block, uint32_t next_block) {
  uint32_t& link = blocks_[block].next;
  if (link == next_block) return;
  views_.BeforeReplace(2 * size_t{block}, [&](std::string& out) { base::PutInteger(link, out); });
  link = next_block;
}

uint32_t Blocks::TakeFrozen(FrozenParts& parts, uint32_t block, std::string& out) const {
  const auto append_link = [&](std::string& to) { base::PutInteger(blocks_[block].next, to); };
  const auto append_entries = [&](std::string& to) { to += entries(block); };
  std::string link;
  parts.Take(2 * size_t{block}, append_link, link);
  parts.Take(2 * size_t{block} + 1, append_entries, out);
  return base::GetInteger<uint32_t>(link.data());
}

void Blocks::SetCount(Container& container, uint32_t block, uint32_t count) {
  container.count += count - order_.count(block);
  order_.SetCount(block, count);
}

Blocks::Container& Blocks::AddContainer(Kind kind, uint32_t id) {
  blocks_[id].container = std::make_unique<Container>();
  Container& container = *blocks_[id].container;
  container.named = kind == Kind::kObject;
  container.id = container.root = id;
  owned_bytes_ += container.memory_bytes();
  return container;
}

uint32_t Blocks::Create(Kind kind, std::string_view added) {
  const uint32_t id = Allocate();
  Rewrite(AddContainer(kind, id), id, id, added);
  return id;
}

void Blocks::Release(Node node) {
  if (!node.is_container()) return;
  for (Cursor child(node); child.Next();) Release(child.value());
  if (const std::optional<uint32_t> id = node.large_id()) FreeContainer(*id);
}

std::optional<std::string> Blocks::DissolveIfSmall(uint32_t id) {
  if (next(id) || entries(id).size() >= kSmallBlockBytes) return std::nullopt;
  std::string remaining(entries(id));
  FreeContainer(id);
  return remaining;
}

void Blocks::FreeContainer(uint32_t id) {
  const std::unique_ptr<Container> container = std::move(blocks_[id].container);
  owned_bytes_ -= container->memory_bytes();
  for (uint32_t block = id; block != kNoBlock;)
    FreeBlock(std::exchange(block, blocks_[block].next));
}

size_t Blocks::OffsetOf(const Container& container, const Location& location,
                        uint32_t position) const {
  const Block& block = blocks_[location.block];
  if (position == location.first_position + order_.count(location.block))
    return block.bytes.view().size();
  size_t offset = 0;
  Cursor entry(block.bytes.view(), container.named);
  for (uint32_t at = location.first_position; at < position && entry.Next(); ++at) {
    offset += entry.entry().size();
  }
  return offset;
}

void Blocks::Splice(uint32_t id, uint32_t position, uint32_t removed, std::string_view added) {
  Container& container = *blocks_[id].container;
  const Location first = Locate(id, position);
  const Location last = removed <= 1 ? first : Locate(id, position + removed - 1);
  const std::string_view before =
      entries(first.block).substr(0, OffsetOf(container, first, position));
  const std::string_view after =
      entries(last.block).substr(OffsetOf(container, last, position + removed));
  const size_t size = before.size() + added.size() + after.size();

  if (first.block == last.block && size >= kSmallBlockBytes && size <= kMaxPackedBytes) {
    const std::string_view part(before.data() + before.size(),
                                entries(first.block).size() - before.size() - after.size());
    const uint32_t added_count = CountEntries(added, container.named);
    container.RemoveNames(first.block, part);
    Write(first.block, part, added);
    SetCount(container, first.block, order_.count(first.block) + added_count - removed);
    if (!RebuildIndexIfDue(container, added_count)) container.AddNames(first.block, added);
    return;
  }

  std::string contents = std::string(before).append(added).append(after);
  uint32_t through = last.block;
  if (size < kSmallBlockBytes && blocks_[through].next != kNoBlock) {
    const std::string_view following = entries(blocks_[through].next);
    const bool first_is_empty = size == 0 && first.block == id;
    if (first_is_empty || (size > 0 && following.size() <= kBlockBytes)) {
      contents.append(following);
      through = blocks_[through].next;
    }
  }
  Rewrite(container, first.block, through, contents);
}

void Blocks::ReplaceValue(uint32_t id, uint32_t position, std::string_view value,
                          std::string_view with) {
  const Location location = Locate(id, position);
  const std::string_view whole = entries(location.block);
  if (order_.count(location.block) == 1 ||
      whole.size() - value.size() + with.size() <= kMaxPackedBytes) {
    return Write(location.block, value, with);
  }
  Rewrite(*blocks_[id].container, location.block, location.block, Replaced(whole, value, with));
}

// Replaces the blocks from `first` through `last` by as many as `contents` needs.
void Blocks::Rewrite(Container& container, uint32_t first, uint32_t last,
                     std::string_view contents) {
  std::vector<std::string_view> pieces = SplitEntries(contents, container.named);
  if (pieces.empty() && first == container.id) pieces.emplace_back();
  const uint32_t end = blocks_[last].next;
  uint32_t previous =
      pieces.empty() ? Locate(container.id, order_.FirstPosition(first) - 1).block : kNoBlock;
  for (uint32_t block = first; block != end; block = blocks_[block].next)
    container.RemoveNames(block, entries(block));

  size_t added_count = 0;
  uint32_t block = first;
  for (const std::string_view piece : pieces) {
    if (block == end) {
      block = Allocate();
      Link(previous, block);
      Link(block, end);
      order_.InsertAfter(container.root, previous, block);
      ++container.block_count;
    }
    Write(block, entries(block), piece);
    SetCount(container, block, CountEntries(piece, container.named));
    added_count += order_.count(block);
    previous = std::exchange(block, blocks_[block].next);
  }
  for (; block != end; --container.block_count) {
    container.count -= order_.count(block);
    order_.Erase(container.root, block);
    FreeBlock(std::exchange(block, blocks_[block].next));
  }
  Link(previous, end);
  if (RebuildIndexIfDue(container, added_count) || pieces.empty()) return;
  for (block = first; block != end; block = blocks_[block].next)
    container.AddNames(block, entries(block));
}

// The blocks already hold the added names. Returns false if the caller has to index them.
bool Blocks::RebuildIndexIfDue(Container& container, size_t added_names) {
  if (!ClearIndexIfDue(container, added_names)) return false;
  for (uint32_t block = container.id; block != kNoBlock; block = blocks_[block].next)
    container.AddNames(block, entries(block));
  return true;
}

// Builds the first index of an object from outside. Returns false if two blocks share a name.
bool Blocks::IndexDistinctNames(Container& container) {
  ClearIndexIfDue(container, 0);
  std::vector<std::string_view> unindexed;
  for (uint32_t block = container.id; block != kNoBlock; block = blocks_[block].next) {
    for (Cursor entry(entries(block), true); entry.Next();) {
      if (container.slots.empty()) {
        unindexed.push_back(entry.name());
      } else if (Find(container.id, entry.name())) {
        return false;
      }
    }
    container.AddNames(block, entries(block));
  }
  return !HasDuplicates(unindexed);
}

bool Blocks::ClearIndexIfDue(Container& container, size_t added_names) {
  const size_t wanted = container.named && container.block_count > kMaxUnindexedBlocks
                            ? size_t{container.count} * 4 / 3 + 8
                            : 0;
  const size_t size = container.slots.size();
  const bool fits = (container.used_slots + added_names) * 8 < size * 7 && size <= wanted * 4;
  if (size == 0 ? wanted == 0 : fits) return false;

  owned_bytes_ -= container.memory_bytes();
  container.slots = std::vector<uint32_t>();  // The old table goes before the new one comes.
  container.slots.resize(storage::AllocatedSize(wanted * sizeof(uint32_t)) / sizeof(uint32_t));
  container.used_slots = 0;
  owned_bytes_ += container.memory_bytes();
  return true;
}

size_t Blocks::memory_bytes() const {
  return storage::AllocatedSize(sizeof(Blocks)) + owned_bytes_ + blocks_.memory_bytes() +
         order_.memory_bytes() + storage::AllocatedSize(free_.capacity() * sizeof(uint32_t));
}

uint64_t Blocks::Defragment(uint64_t cursor, storage::Mover& mover) {
  const size_t end = std::min<size_t>(cursor + 100, blocks_.size());
  for (; cursor < end; ++cursor) blocks_[cursor].bytes.Defragment(mover);
  return end < blocks_.size() ? end : 0;
}

size_t Blocks::chunk_count() const {
  return (blocks_.size() + kBlocksPerChunk - 1) / kBlocksPerChunk;
}

// A chunk holds 32 consecutive blocks, and the last chunk may hold fewer. Each is:
//   next block u32, or kNoBlock, or kFreeBlock | varint size | entries
void Blocks::EncodeChunk(size_t index, std::string& out) const {
  const size_t end = std::min((index + 1) * kBlocksPerChunk, blocks_.size());
  for (size_t block = index * kBlocksPerChunk; block < end; ++block) {
    base::PutInteger(blocks_[block].next, out);
    storage::AppendString(out, blocks_[block].bytes.view());
  }
}

}  // namespace server::json
