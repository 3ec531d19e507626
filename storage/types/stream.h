// An append-only log of entries with ids, and the consumer groups that read it.
//
// Entries lie packed in blocks, sorted by id, so that what is old comes off in whole blocks.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/counted_memory.h"
#include "storage/types/stream_block.h"
#include "storage/types/stream_group.h"
#include "storage/types/stream_id.h"

namespace storage {

class Stream {
 public:
  using Pairs = StreamBlock::Pairs;

  Stream() : blocks_(&memory_), groups_(&memory_) {}
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // --- Entries ---

  // `id` must be greater than last_id(), and there must be at least one pair.
  void Append(StreamId id, Pairs pairs, const StreamLimits& limits = {});
  bool Erase(StreamId id);  // As XDEL: max_deleted_id() remembers it. False: there was none.

  // What a trim is to leave: entries that are young enough, or not too many.
  struct Trim {
    size_t length_max = SIZE_MAX;
    StreamId first = kStreamIdMin;
    bool whole_blocks = false;  // Takes only what comes off at once, and at most `limit` entries.
    size_t limit = 0;           // 0: any number.
  };
  size_t TrimTo(const Trim& trim);  // Returns how many entries that took away.
  bool WouldTake(const Trim& trim) const { return NextStep(trim, 0) != TrimStep::kNone; }

  size_t size() const { return size_; }
  bool Contains(StreamId id) const { return Count(id, id, 1) == 1; }
  // Entries from `first` to `last` (inclusive), `at_most` if there are more.
  size_t Count(StreamId first, StreamId last, size_t at_most = SIZE_MAX) const;
  // Visits them in order, or from last to first, while `visit` returns true.
  using EntryVisitor = base::FunctionRef<bool(const StreamEntry&)>;
  void ForRange(StreamId first, StreamId last, bool reverse, EntryVisitor visit) const;
  void ForEach(EntryVisitor visit) const { ForRange(kStreamIdMin, kStreamIdMax, false, visit); }

  // --- Counters ---

  StreamId first_id() const;                     // Of the first entry there is, or 0-0.
  StreamId last_id() const { return last_id_; }  // Entries to come have greater ones.
  StreamId max_deleted_id() const { return max_deleted_id_; }
  uint64_t entries_added() const { return entries_added_; }  // Ever.
  void set_last_id(StreamId id);                             // Not below any entry's.
  void set_max_deleted_id(StreamId id) { max_deleted_id_ = id; }
  void set_entries_added(uint64_t count) { entries_added_ = count; }

  // --- Consumer groups ---

  const StreamNames<StreamGroup>& groups() const { return groups_; }
  StreamGroup* FindGroup(std::string_view name);  // Null: there is none.
  StreamGroup* AddGroup(std::string_view name);   // Null: there is one already.
  bool DeleteGroup(std::string_view name);

  // --- As any collection ---

  size_t memory_bytes() const { return AllocatedSize(sizeof *this) + memory_.bytes(); }
  const char* encoding() const { return "stream"; }
  // Ids under which Redis would keep the blocks: XINFO counts them.
  std::vector<StreamId> BlockIds() const;

  // Appends all there is to know, for a checkpoint. Decode returns null for what EncodeTo has not
  // written.
  void EncodeTo(std::string& out) const;
  static std::unique_ptr<Stream> Decode(std::string_view bytes);
  bool DecodeFrom(std::string_view bytes);  // The same into this one, which must be new.

 private:
  size_t BlockFor(StreamId id) const;  // The first that ends at `id` or behind it, or the end.
  enum class TrimStep { kNone, kBlock, kEntries };  // What comes off the first block.
  TrimStep NextStep(const Trim& trim, size_t taken) const;
  void DropBlock(size_t at);
  void DropFirstBlock();
  bool DecodeBlocks(std::string_view& bytes);
  bool DecodeGroups(std::string_view& bytes);

  CountedMemory memory_;  // Of all that follows.
  std::pmr::vector<StreamBlock> blocks_;
  size_t head_ = 0;  // Unused places in front, so that a block comes off without a move.
  size_t size_ = 0;
  StreamId last_id_;
  StreamId max_deleted_id_;
  uint64_t entries_added_ = 0;
  StreamNames<StreamGroup> groups_;
};

}  // namespace storage
