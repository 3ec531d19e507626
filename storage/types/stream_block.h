// Neighbouring entries of a stream in one piece of memory. Most of them have the same field names,
// so the first one's are written once, and each entry says only whether it shares them.
//
//   names     how many varint | texts
//   (a gap, where entries were taken from the front)
//   entries   size varint * 2 + has own names | ms varint | seq varint | own names: how many varint
//             | values, each after its own name where it has one
//
// `size` counts what follows it. `ms` is the distance to the block's base; so is `seq` if that is
// 0.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/stream_id.h"
#include "storage/types/stream_limits.h"

namespace storage {

// Until the next change to the stream.
class StreamEntry {
 public:
  StreamId id;
  size_t pairs = 0;  // Of field and value.

  using PairVisitor = base::FunctionRef<void(std::string_view field, std::string_view value)>;
  void ForEach(PairVisitor visit) const;

 private:
  friend class StreamBlock;
  const char* names_ = nullptr;  // The block's; null: own ones stand before the values.
  const char* texts_ = nullptr;
};

class StreamBlock {
 public:
  using Pairs = std::span<const std::string_view>;  // Field, value, field, value ...
  using Position = size_t;                          // Of an entry; valid until a change.

  explicit StreamBlock(std::pmr::memory_resource* memory)
      : bytes_(memory) {}  // To be decoded into.
  StreamBlock(StreamId first, Pairs pairs, std::pmr::memory_resource* memory);

  // Redis's rules, so that `XTRIM ~` and XINFO say the same: what is erased still counts, and bytes
  // are those that a listpack would have.
  bool HasRoom(size_t text_bytes, const StreamLimits& limits) const;
  void Append(StreamId id, Pairs pairs);  // `id` must be greater than last_id().
  void Close();                           // Nothing more will be appended.
  // No entry is there above `id`, but there may have been: it may be appended once more.
  void ForgetErasedAbove(StreamId id) { last_ = std::min(last_, id); }

  size_t size() const { return size_; }       // Entries; a stream keeps no empty block.
  StreamId base() const { return base_; }     // Of the first entry that it ever had,
  StreamId last_id() const { return last_; }  // and of the last one.

  Position begin() const { return entries_at_; }
  Position end() const { return bytes_.size(); }
  Position Next(Position position) const;
  Position LowerBound(StreamId id) const;  // The first entry not below `id`, or end().
  StreamEntry At(Position position) const;
  StreamId IdAt(Position position) const;

  void Erase(Position first, Position last,
             size_t entries);  // Those from `first` until before `last`.

  void EncodeTo(std::string& out) const;
  // Takes what EncodeTo wrote off `bytes`; false if that is damaged.
  bool DecodeFrom(std::string_view& bytes);

 private:
  bool SharesNames(Pairs pairs) const;
  char* Grow(size_t bytes);  // Returns where they begin.
  bool EntriesAreValid() const;

  StreamId base_;
  StreamId last_;
  uint32_t size_ = 0;
  uint32_t erased_ = 0;
  uint32_t listpack_bytes_ = 0;  // Less its two counters.
  uint32_t names_end_ = 0;
  uint32_t entries_at_ = 0;
  std::pmr::vector<char> bytes_;
};

}  // namespace storage
