#include "server/families/json/blocks.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>

#include "base/little_endian.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"
#include "storage/types/varint.h"

namespace server::json {
namespace {

constexpr size_t kBlockBytes = 1024;  // What a split aims at.
constexpr size_t kSmallBlockBytes = 256;
constexpr size_t kBlocksPerChunk = 32;
constexpr size_t kMaxUnindexedBlocks = 3;

constexpr uint32_t kEmptySlot = 0;
constexpr uint32_t kTombstone = 1;
constexpr uint32_t kSlotBlockMask = (1 << 24) - 1;
constexpr size_t kMaxBlocks = kSlotBlockMask - 2;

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
         storage::AllocatedSize(chain.capacity() * sizeof(uint32_t)) +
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
  if (blocks_[block].next == kLast) return std::nullopt;
  return blocks_[block].next;
}

void Blocks::Number(const Container& container) const {
  for (; container.numbered < container.chain.size(); ++container.numbered) {
    const Block* before =
        container.numbered == 0 ? nullptr : &blocks_[container.chain[container.numbered - 1]];
    blocks_[container.chain[container.numbered]].first_position =
        before == nullptr ? 0 : before->first_position + before->count;
  }
}

Blocks::Location Blocks::Locate(uint32_t id, uint32_t position) const {
  if (position == 0) return {0, id, 0};
  const Container& container = *blocks_[id].container;
  const Block* last =
      container.numbered == 0 ? nullptr : &blocks_[container.chain[container.numbered - 1]];
  if (last == nullptr || position >= last->first_position + last->count) Number(container);
  const auto begin = container.chain.begin();
  const auto after = std::partition_point(begin, begin + container.numbered, [&](uint32_t block) {
    return blocks_[block].first_position <= position;
  });
  return {static_cast<size_t>(after - begin) - 1, after[-1], blocks_[after[-1]].first_position};
}

std::optional<Child> Blocks::Find(uint32_t id, std::string_view name) const {
  const Container& container = *blocks_[id].container;
  Number(container);
  const auto search = [&](uint32_t block) -> std::optional<Child> {
    for (Cursor entry(entries(block), true, this); entry.Next();) {
      if (entry.name() != name) continue;
      return Child{blocks_[block].first_position + entry.position(), entry.value()};
    }
    return std::nullopt;
  };
  const std::vector<uint32_t>& slots = container.slots;
  if (slots.empty()) {
    for (const uint32_t block : container.chain) {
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
    blocks_.emplace_back();
  }
  const uint32_t block = free_.back();
  free_.pop_back();
  Link(block, kLast);
  return block;
}

void Blocks::FreeBlock(uint32_t block) {
  Write(block, entries(block), {});
  blocks_[block] = {};
  free_.push_back(block);
}

void Blocks::Write(uint32_t block, std::string_view part, std::string_view with) {
  Bytes& bytes = blocks_[block].bytes;
  owned_bytes_ -= bytes.memory_bytes();
  bytes.Replace(part, with);
  owned_bytes_ += bytes.memory_bytes();
}

void Blocks::Link(uint32_t block, uint32_t next_block) { blocks_[block].next = next_block; }

uint32_t Blocks::Create(Kind kind, std::string_view added) {
  const uint32_t id = Allocate();
  blocks_[id].container = std::make_unique<Container>();
  Container& container = *blocks_[id].container;
  container.named = kind == Kind::kObject;
  container.chain = {id};
  owned_bytes_ += container.memory_bytes();
  Rewrite(container, 0, 1, added);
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
  for (const uint32_t block : container->chain) FreeBlock(block);
}

size_t Blocks::OffsetOf(const Container& container, const Location& location,
                        uint32_t position) const {
  const Block& block = blocks_[location.block];
  if (position == location.first_position + block.count) return block.bytes.view().size();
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
    blocks_[first.block].count += added_count - removed;
    container.count += added_count - removed;
    container.numbered = std::min(container.numbered, static_cast<uint32_t>(first.index + 1));
    if (!RebuildIndexIfDue(container, added_count)) container.AddNames(first.block, added);
    return;
  }

  std::string contents = std::string(before).append(added).append(after);
  size_t end = last.index + 1;
  if (size < kSmallBlockBytes && end < container.chain.size()) {
    const std::string_view following = entries(container.chain[end]);
    const bool first_is_empty = size == 0 && first.index == 0;
    if (first_is_empty || (size > 0 && following.size() <= kBlockBytes)) {
      contents.append(following);
      ++end;
    }
  }
  Rewrite(container, first.index, end, contents);
}

void Blocks::ReplaceValue(uint32_t id, uint32_t position, std::string_view value,
                          std::string_view with) {
  const Location location = Locate(id, position);
  const std::string_view whole = entries(location.block);
  if (blocks_[location.block].count == 1 ||
      whole.size() - value.size() + with.size() <= kMaxPackedBytes) {
    return Write(location.block, value, with);
  }
  Rewrite(*blocks_[id].container, location.index, location.index + 1, Replaced(whole, value, with));
}

// Replaces the blocks from `begin` to `end` of the chain by as many as `contents` needs.
void Blocks::Rewrite(Container& container, size_t begin, size_t end, std::string_view contents) {
  std::vector<std::string_view> pieces = SplitEntries(contents, container.named);
  if (pieces.empty() && begin == 0) pieces.emplace_back();
  std::vector<uint32_t>& chain = container.chain;
  const size_t new_end = begin + pieces.size();
  for (size_t index = begin; index < end; ++index) {
    container.RemoveNames(chain[index], entries(chain[index]));
    container.count -= blocks_[chain[index]].count;
    if (index >= new_end) FreeBlock(chain[index]);
  }

  owned_bytes_ -= container.memory_bytes();
  const auto at = [&](size_t index) { return chain.begin() + static_cast<ptrdiff_t>(index); };
  if (new_end < end) chain.erase(at(new_end), at(end));
  if (new_end > end) chain.insert(at(end), new_end - end, kLast);
  owned_bytes_ += container.memory_bytes();

  size_t added_count = 0;
  for (size_t index = begin; index < new_end; ++index) {
    if (index >= end) chain[index] = Allocate();
    Write(chain[index], entries(chain[index]), pieces[index - begin]);
    const uint32_t count = CountEntries(pieces[index - begin], container.named);
    blocks_[chain[index]].count = count;
    container.count += count;
    added_count += count;
  }
  for (size_t index = begin == 0 ? 0 : begin - 1; index < new_end; ++index) {
    Link(chain[index], index + 1 < chain.size() ? chain[index + 1] : kLast);
  }
  container.numbered = std::min(container.numbered, static_cast<uint32_t>(begin));
  if (RebuildIndexIfDue(container, added_count)) return;
  for (size_t index = begin; index < new_end; ++index) {
    container.AddNames(chain[index], entries(chain[index]));
  }
}

// The blocks already hold the added names. Returns false if the caller has to index them.
bool Blocks::RebuildIndexIfDue(Container& container, size_t added_names) {
  const size_t wanted = container.named && container.chain.size() > kMaxUnindexedBlocks
                            ? size_t{container.count} * 4 / 3 + 8
                            : 0;
  const size_t size = container.slots.size();
  const bool fits = (container.used_slots + added_names) * 8 < size * 7 && size <= wanted * 4;
  if (size == 0 ? wanted == 0 : fits) return false;

  owned_bytes_ -= container.memory_bytes();
  container.slots =
      std::vector<uint32_t>(storage::AllocatedSize(wanted * sizeof(uint32_t)) / sizeof(uint32_t));
  container.used_slots = 0;
  owned_bytes_ += container.memory_bytes();
  for (const uint32_t block : container.chain) container.AddNames(block, entries(block));
  return true;
}

size_t Blocks::memory_bytes() const {
  return storage::AllocatedSize(sizeof(Blocks)) + owned_bytes_ +
         storage::AllocatedSize(blocks_.capacity() * sizeof(Block)) +
         storage::AllocatedSize(free_.capacity() * sizeof(uint32_t));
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
//   next block u32, or kLast, or kFree | varint size | entries
void Blocks::EncodeChunk(size_t index, std::string& out) const {
  const size_t end = std::min((index + 1) * kBlocksPerChunk, blocks_.size());
  for (size_t block = index * kBlocksPerChunk; block < end; ++block) {
    base::PutInteger(blocks_[block].next, out);
    storage::AppendString(out, blocks_[block].bytes.view());
  }
}

bool Blocks::Decode(std::string_view root, std::span<const std::string_view> chunks) {
  if (chunks.size() > kMaxBlocks / kBlocksPerChunk) return false;
  for (size_t index = 0; index < chunks.size(); ++index) {
    if (blocks_.size() != index * kBlocksPerChunk) return false;
    for (std::string_view rest = chunks[index]; !rest.empty();) {
      if (rest.size() < sizeof(uint32_t)) return false;
      const auto block = static_cast<uint32_t>(blocks_.size());
      blocks_.emplace_back().next = base::GetInteger<uint32_t>(rest.data());
      rest.remove_prefix(sizeof(uint32_t));
      const std::optional<std::string_view> contents = storage::TakeString(rest);
      if (!contents || (blocks_[block].next == kFree && !contents->empty())) return false;
      Write(block, entries(block), *contents);
      if (blocks_[block].next == kFree) free_.push_back(block);
    }
  }
  if (chunk_count() != chunks.size()) return false;
  ShrinkToFit();

  std::vector<bool> reached(blocks_.size());
  for (const uint32_t block : free_) reached[block] = true;
  const auto check = [&](Kind kind, uint32_t id, size_t depth) {
    return DecodeContainer(kind, id, depth, reached);
  };
  return CheckEntries(root, 0, nullptr, check) == 1u &&
         std::find(reached.begin(), reached.end(), false) == reached.end();
}

bool Blocks::DecodeContainer(Kind kind, uint32_t id, size_t depth, std::vector<bool>& reached) {
  const auto check = [&](Kind inner_kind, uint32_t inner_id, size_t inner_depth) {
    return DecodeContainer(inner_kind, inner_id, inner_depth, reached);
  };
  auto container = std::make_unique<Container>();
  container->named = kind == Kind::kObject;
  std::vector<std::string_view> names;
  uint32_t block = id;
  do {
    if (block >= blocks_.size() || reached[block]) return false;
    reached[block] = true;
    const std::optional<uint32_t> count =
        CheckEntries(entries(block), depth, container->named ? &names : nullptr, check);
    if (!count || (*count == 0 && (block != id || next(block)))) return false;
    blocks_[block].count = *count;
    container->count += *count;
    container->chain.push_back(block);
    block = blocks_[block].next;
  } while (block != kLast);
  if (HasDuplicates(names)) return false;

  container->chain.shrink_to_fit();
  owned_bytes_ += container->memory_bytes();
  RebuildIndexIfDue(*container, 0);
  blocks_[id].container = std::move(container);
  return true;
}

}  // namespace server::json
