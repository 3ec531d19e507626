#include "storage/types/stream_block.h"

#include <algorithm>
#include <cassert>
#include <cstring>

#include "storage/types/mover.h"
#include "storage/types/size_class.h"
#include "storage/types/stream_text.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

constexpr size_t kListpackFrame = 7;                // Its header and its end.
constexpr size_t kBlockBytesMax = size_t{1} << 30;  // Redis, t_stream.c: STREAM_LISTPACK_MAX_SIZE.

struct EntryHead {
  bool own_names = false;
  StreamId id;
  const char* rest = nullptr;  // The bytes after the id.
  const char* end = nullptr;
};

// The time is relative to the base. So is the sequence number within the base's millisecond.
StreamId Distance(StreamId id, StreamId base) {
  return {id.ms - base.ms, id.ms == base.ms ? id.seq - base.seq : id.seq};
}
StreamId Moved(StreamId base, StreamId distance) {
  return {base.ms + distance.ms, distance.ms == 0 ? base.seq + distance.seq : distance.seq};
}

EntryHead ReadHead(const char* at, StreamId base) {
  uint64_t size = 0;
  EntryHead head;
  at = GetVarint(at, size);
  head.end = at + size / 2;
  head.own_names = size % 2 == 1;
  StreamId distance;
  at = GetVarint(at, distance.ms);
  head.rest = GetVarint(at, distance.seq);
  head.id = Moved(base, distance);
  return head;
}

// Id parts have 64 bits, but TakeVarint accepts only 63.
std::optional<uint64_t> TakeIdPart(std::string_view& bytes) {
  size_t size = 0;
  do {
    if (size == bytes.size() || size == 10) return std::nullopt;
  } while ((bytes[size++] & 0x80) != 0);
  uint64_t value = 0;
  GetVarint(bytes.data(), value);
  bytes.remove_prefix(size);
  return value;
}

}  // namespace

void StreamEntry::ForEach(PairVisitor visit) const {
  IntegerBuffer field_digits;
  IntegerBuffer value_digits;
  const char* name = names_;
  const char* text = texts_;
  for (size_t i = 0; i < pairs; ++i) {
    const std::string_view field = ReadStreamText(names_ != nullptr ? name : text, field_digits);
    visit(field, ReadStreamText(text, value_digits));
  }
}

StreamBlock::StreamBlock(StreamId first, Pairs pairs) : base_(first), last_(first) {
  size_t names = VarintSize(pairs.size() / 2);
  size_t values = 8;  // With the entry's head.
  for (size_t i = 0; i < pairs.size(); i += 2) {
    names += StreamTextMax(pairs[i]);
    values += StreamTextMax(pairs[i + 1]);
  }
  bytes_.reserve(AllocatedSize(names + values));
  char* to = PutVarint(Grow(names), pairs.size() / 2);
  size_t listpack = kListpackFrame + ListpackBytesOf(static_cast<int64_t>(pairs.size() / 2)) +
                    ListpackBytesOf(0);  // The master entry's end.
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const StreamText name(pairs[i]);
    to = name.WriteTo(to);
    listpack += name.ListpackBytes();
  }
  bytes_.resize(static_cast<size_t>(to - bytes_.data()));
  listpack_bytes_ = static_cast<uint32_t>(listpack);
  names_end_ = entries_at_ = static_cast<uint32_t>(bytes_.size());
  Append(first, pairs);
}

char* StreamBlock::Grow(size_t bytes) {
  const size_t before = bytes_.size();
  const size_t wanted = before + bytes;
  if (wanted > bytes_.capacity()) bytes_.reserve(AllocatedSize(wanted + wanted / 4));
  bytes_.resize(wanted);
  return bytes_.data() + before;
}

bool StreamBlock::HasCapacity(size_t text_bytes, const StreamLimits& limits) const {
  const size_t bytes_max =
      limits.block_bytes == 0 ? kBlockBytesMax : std::min(limits.block_bytes, kBlockBytesMax);
  const size_t bytes = listpack_bytes_ + ListpackBytesOf(size_) + ListpackBytesOf(erased_);
  return bytes + text_bytes < bytes_max &&
         (limits.block_entries == 0 || size_ + erased_ < limits.block_entries);
}

bool StreamBlock::SharesNames(Pairs pairs) const {
  IntegerBuffer digits;
  uint64_t names = 0;
  const char* name = GetVarint(bytes_.data(), names);
  if (names != pairs.size() / 2) return false;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    if (ReadStreamText(name, digits) != pairs[i]) return false;
  }
  return true;
}

void StreamBlock::Append(StreamId id, Pairs pairs) {
  assert(size_ + erased_ == 0 || last_ < id);
  const bool own_names = !SharesNames(pairs);
  const StreamId distance = Distance(id, base_);
  const size_t step = own_names ? 1 : 2;  // Through names and values, or through values alone.

  size_t room = VarintSize(distance.ms) + VarintSize(distance.seq);
  if (own_names) room += VarintSize(pairs.size() / 2);
  for (size_t i = step - 1; i < pairs.size(); i += step) room += StreamTextMax(pairs[i]);
  const size_t head_max = VarintSize(room * 2 + 1);

  char* const begin = Grow(head_max + room);
  char* const body = begin + head_max;
  char* to = PutVarint(PutVarint(body, distance.ms), distance.seq);
  if (own_names) to = PutVarint(to, pairs.size() / 2);
  size_t elements = 3;  // As Redis counts them: flags, and the id in two.
  size_t listpack = ListpackBytesOf(own_names ? 0 : 2) +
                    ListpackBytesOf(static_cast<int64_t>(id.ms - base_.ms)) +
                    ListpackBytesOf(static_cast<int64_t>(id.seq - base_.seq));
  if (own_names) {
    ++elements;
    listpack += ListpackBytesOf(static_cast<int64_t>(pairs.size() / 2));
  }
  for (size_t i = step - 1; i < pairs.size(); i += step) {
    const StreamText text(pairs[i]);
    to = text.WriteTo(to);
    listpack += text.ListpackBytes();
    ++elements;
  }
  listpack_bytes_ +=
      static_cast<uint32_t>(listpack + ListpackBytesOf(static_cast<int64_t>(elements)));

  const auto size = static_cast<size_t>(to - body);
  char* const moved = PutVarint(begin, size * 2 + (own_names ? 1 : 0));
  if (moved != body) std::memmove(moved, body, size);  // Numbers made it shorter.
  bytes_.resize(static_cast<size_t>(moved + size - bytes_.data()));
  last_ = id;
  ++size_;
}

void StreamBlock::Close() { bytes_.shrink_to_fit(); }

StreamBlock::Position StreamBlock::Next(Position position) const {
  uint64_t size = 0;
  const char* rest = GetVarint(bytes_.data() + position, size);
  return static_cast<size_t>(rest - bytes_.data()) + size / 2;
}

StreamId StreamBlock::IdAt(Position position) const {
  return ReadHead(bytes_.data() + position, base_).id;
}

StreamBlock::Position StreamBlock::LowerBound(StreamId id) const {
  if (id <= base_) return entries_at_;
  const StreamId wanted = Distance(id, base_);  // Distances sort like their ids.
  const char* at = bytes_.data() + entries_at_;
  const char* const end = bytes_.data() + bytes_.size();
  while (at != end) {
    uint64_t size = 0;
    StreamId distance;
    const char* const body = GetVarint(at, size);
    const char* const rest = GetVarint(body, distance.ms);
    if (distance.ms >= wanted.ms) {
      GetVarint(rest, distance.seq);
      if (distance >= wanted) break;
    }
    at = body + size / 2;
  }
  return static_cast<size_t>(at - bytes_.data());
}

StreamEntry StreamBlock::At(Position position) const {
  const EntryHead head = ReadHead(bytes_.data() + position, base_);
  StreamEntry entry;
  entry.id = head.id;
  uint64_t pairs = 0;
  if (head.own_names) {
    entry.texts_ = GetVarint(head.rest, pairs);
  } else {
    entry.names_ = GetVarint(bytes_.data(), pairs);
    entry.texts_ = head.rest;
  }
  entry.pairs = pairs;
  return entry;
}

void StreamBlock::Erase(Position first, Position last, size_t entries) {
  size_ -= static_cast<uint32_t>(entries);
  erased_ += static_cast<uint32_t>(entries);
  const auto from = [this](size_t position) {
    return bytes_.begin() + static_cast<ptrdiff_t>(position);
  };
  if (first == entries_at_) {
    // Trimming removes entries from the front one by one. They leave a gap, which is closed once it
    // is large enough to justify the move.
    entries_at_ = static_cast<uint32_t>(last);
    if ((entries_at_ - names_end_) * 2 < bytes_.size()) return;
    first = names_end_;
    entries_at_ = names_end_;
  }
  bytes_.erase(from(first), from(last));
  if (bytes_.size() < bytes_.capacity() / 2) bytes_.shrink_to_fit();
}

void StreamBlock::ReturnTo(const Mark& mark) {
  last_ = mark.last;
  size_ = mark.size;
  listpack_bytes_ = mark.listpack_bytes;
  bytes_.resize(entries_at_ + mark.entries_bytes);
}

void StreamBlock::Reinsert(size_t offset, std::string_view bytes, size_t entries) {
  size_ += static_cast<uint32_t>(entries);
  erased_ -= static_cast<uint32_t>(entries);
  if (offset == 0 && entries_at_ - names_end_ >= bytes.size()) {
    entries_at_ -= static_cast<uint32_t>(bytes.size());
    bytes.copy(bytes_.data() + entries_at_, bytes.size());
    return;
  }
  const auto at = bytes_.begin() + static_cast<ptrdiff_t>(entries_at_ + offset);
  bytes_.insert(at, bytes.begin(), bytes.end());
}

// base ms, seq, last ms, seq u64 | entries, erased, listpack bytes, bytes of names u32 |
// size varint | names and entries
void StreamBlock::Encode(base::FunctionRef<void(std::string_view bytes)> add) const {
  const uint64_t ids[] = {base_.ms, base_.seq, last_.ms, last_.seq};
  const uint32_t counts[] = {size_, erased_, listpack_bytes_, names_end_};
  static_assert(sizeof ids + sizeof counts == kFixedBytes);
  add({reinterpret_cast<const char*>(ids), sizeof ids});
  add({reinterpret_cast<const char*>(counts), sizeof counts});
  char size[10];
  add({size, PutVarint(size, names_end_ + end() - begin())});
  add(BytesOf(0, names_end_));
  add(BytesOf(begin(), end()));
}

bool StreamBlock::DecodeFrom(std::string_view& bytes) {
  uint64_t ids[4];
  uint32_t counts[4];
  if (bytes.size() < sizeof ids + sizeof counts) return false;
  std::memcpy(ids, bytes.data(), sizeof ids);
  std::memcpy(counts, bytes.data() + sizeof ids, sizeof counts);
  bytes.remove_prefix(sizeof ids + sizeof counts);
  base_ = {ids[0], ids[1]};
  last_ = {ids[2], ids[3]};
  size_ = counts[0];
  erased_ = counts[1];
  listpack_bytes_ = counts[2];
  names_end_ = entries_at_ = counts[3];

  const std::optional<std::string_view> held = TakeString(bytes);
  if (!held || held->size() > UINT32_MAX || held->size() < names_end_) return false;
  bytes_.assign(held->begin(), held->end());
  return EntriesAreValid();
}

bool StreamBlock::EntriesAreValid() const {
  std::string_view names(bytes_.data(), names_end_);
  const std::optional<uint64_t> shared = TakeVarint(names);
  if (!shared || *shared == 0) return false;
  for (uint64_t i = 0; i < *shared; ++i) {
    if (!SkipStreamText(names)) return false;
  }
  if (!names.empty() || size_ == 0) return false;

  std::string_view left(bytes_.data() + names_end_, bytes_.size() - names_end_);
  std::optional<StreamId> before;
  uint32_t entries = 0;
  for (; !left.empty(); ++entries) {
    const std::optional<uint64_t> size = TakeVarint(left);
    if (!size || *size / 2 > left.size()) return false;
    std::string_view entry = left.substr(0, *size / 2);
    left.remove_prefix(entry.size());
    const std::optional<uint64_t> ms = TakeIdPart(entry);
    const std::optional<uint64_t> seq = ms ? TakeIdPart(entry) : std::nullopt;
    const std::optional<uint64_t> pairs = !seq             ? std::nullopt
                                          : *size % 2 == 1 ? TakeVarint(entry)
                                                           : shared;
    if (!pairs || *pairs == 0 || *pairs > entry.size()) return false;
    for (uint64_t i = *size % 2 == 1 ? *pairs * 2 : *pairs; i > 0; --i) {
      if (!SkipStreamText(entry)) return false;
    }
    const StreamId id = Moved(base_, {*ms, *seq});
    if (!entry.empty() || id < base_ || id > last_ || (before && id <= *before)) return false;
    before = id;
  }
  return entries == size_;
}

void StreamBlock::Defragment(Mover& mover) { mover.Elements(bytes_); }

}  // namespace storage
