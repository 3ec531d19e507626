// Adjacent stream entries in one buffer. Most entries have the same field names, so the first
// entry's names are stored once, and each entry has a flag for whether it shares them.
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
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/size_class.h"
#include "storage/types/stream_id.h"
#include "storage/types/stream_limits.h"

namespace storage {

class Mover;

// A view of one entry, valid until the next change to the stream.
class StreamEntry {
 public:
  StreamId id;
  size_t pairs = 0;  // The number of field-value pairs.

  using PairVisitor = base::FunctionRef<void(std::string_view field, std::string_view value)>;
  void ForEach(PairVisitor visit) const;

 private:
  friend class StreamBlock;
  const char* names_ = nullptr;  // The block's names. Null if each value follows its own name.
  const char* texts_ = nullptr;
};

class StreamBlock {
 public:
  using Pairs = std::span<const std::string_view>;  // Field, value, field, value ...
  using Position = size_t;  // An entry's offset, valid until the next change.

  static constexpr size_t kFixedBytes = 48;  // Of its encoding. A string follows them.

  StreamBlock() = default;  // To be decoded into.
  StreamBlock(StreamId first, Pairs pairs);

  // Follows Redis's rules, so that `XTRIM ~` and XINFO agree with it: erased entries still count,
  // and sizes are listpack sizes.
  bool HasCapacity(size_t text_bytes, const StreamLimits& limits) const;
  void Append(StreamId id, Pairs pairs);  // `id` must be greater than last_id().
  void Close();                           // Nothing more will be appended.
  // Allows erased ids above `id` to be appended again. No entry above `id` may exist.
  void ForgetErasedAbove(StreamId id) { last_ = std::min(last_, id); }

  size_t size() const { return size_; }       // Entries; a stream keeps no empty block.
  StreamId base() const { return base_; }     // The first id ever appended.
  StreamId last_id() const { return last_; }  // The last id appended.
  size_t memory_bytes() const { return AllocatedSize(bytes_.capacity()); }

  Position begin() const { return entries_at_; }
  Position end() const { return bytes_.size(); }
  Position Next(Position position) const;
  Position LowerBound(StreamId id) const;  // The first entry not below `id`, or end().
  StreamEntry At(Position position) const;
  StreamId IdAt(Position position) const;

  void Erase(Position first, Position last,
             size_t entries);  // Erases [first, last).

  // What Append and ForgetErasedAbove change.
  struct Mark {
    StreamId last;
    uint32_t size = 0;
    uint32_t listpack_bytes = 0;
    size_t entries_bytes = 0;
  };
  Mark mark() const { return {last_, size_, listpack_bytes_, end() - begin()}; }
  void ReturnTo(const Mark& mark);
  std::string_view BytesOf(Position first, Position last) const {
    return {bytes_.data() + first, last - first};
  }
  // Takes back an Erase of these bytes, which began `offset` bytes after begin().
  void Reinsert(size_t offset, std::string_view bytes, size_t entries);

  void Defragment(Mover& mover);

  void Encode(base::FunctionRef<void(std::string_view bytes)> add) const;
  // Consumes the output of Encode from `bytes`. Returns false if it is malformed.
  bool DecodeFrom(std::string_view& bytes);

 private:
  bool SharesNames(Pairs pairs) const;
  char* Grow(size_t bytes);  // Returns the start of the new bytes.
  bool EntriesAreValid() const;

  StreamId base_;
  StreamId last_;
  uint32_t size_ = 0;
  uint32_t erased_ = 0;
  uint32_t listpack_bytes_ = 0;  // Excludes the listpack's two counters.
  uint32_t names_end_ = 0;
  uint32_t entries_at_ = 0;
  std::vector<char> bytes_;
};

}  // namespace storage
