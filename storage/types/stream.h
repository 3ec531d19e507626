// An append-only log of entries with ids, and the consumer groups that read it.
//
// Entries are packed into blocks in id order, so that trimming can drop whole blocks.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/counted_memory.h"
#include "storage/types/encode_parts.h"
#include "storage/types/journal.h"
#include "storage/types/record_sizes.h"
#include "storage/types/stream_block.h"
#include "storage/types/stream_group.h"
#include "storage/types/stream_id.h"
#include "storage/types/stream_producers.h"
#include "storage/types/value_view.h"

namespace storage {

class StreamView;

class Stream {
 public:
  using Pairs = StreamBlock::Pairs;

  Stream() : blocks_(&memory_), groups_(&memory_) {}
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // `id` must be greater than last_id(), and there must be at least one pair.
  void Append(StreamId id, Pairs pairs, const StreamLimits& limits = {});
  bool Erase(StreamId id);  // As XDEL: max_deleted_id() remembers it. False: there was none.

  // The entries that a trim keeps, by minimum id or maximum count.
  struct Trim {
    size_t length_max = SIZE_MAX;
    StreamId first = kStreamIdMin;
    bool whole_blocks = false;  // Removes only whole blocks, and at most `limit` entries.
    size_t limit = 0;           // 0: any number.
  };
  size_t TrimTo(const Trim& trim);  // Returns the number of entries removed.
  bool WouldTake(const Trim& trim) const { return NextStep(trim, 0) != TrimStep::kNone; }

  size_t size() const { return size_; }
  bool Contains(StreamId id) const { return Count(id, id, 1) == 1; }
  // Counts the entries from `first` to `last` (inclusive), up to `at_most`.
  size_t Count(StreamId first, StreamId last, size_t at_most = SIZE_MAX) const;
  // Visits them in order, or from last to first, while `visit` returns true.
  using EntryVisitor = base::FunctionRef<bool(const StreamEntry&)>;
  void ForRange(StreamId first, StreamId last, bool reverse, EntryVisitor visit) const;
  void ForEach(EntryVisitor visit) const { ForRange(kStreamIdMin, kStreamIdMax, false, visit); }

  StreamId first_id() const;                     // 0-0 if the stream is empty.
  StreamId last_id() const { return last_id_; }  // New entries must have greater ids.
  StreamId max_deleted_id() const { return max_deleted_id_; }
  uint64_t entries_added() const { return entries_added_; }  // Includes deleted entries.
  void set_last_id(StreamId id);                             // Not below any entry's.
  void set_max_deleted_id(StreamId id);
  void set_entries_added(uint64_t count);

  const StreamNames<StreamGroup>& groups() const { return groups_; }
  StreamGroup* FindGroup(std::string_view name);  // Null: there is none.
  StreamGroup* AddGroup(std::string_view name);   // Null: there is one already.
  bool DeleteGroup(std::string_view name);

  // Null until TrackProducers.
  const StreamProducers* producers() const { return producers_.get(); }
  StreamProducers& TrackProducers();
  void ForgetProducers();  // Not while there is a journal.

  // While it is set, each change adds the steps that take it back.
  Journal<Stream>* journal() const { return journal_; }
  void set_journal(Journal<Stream>* journal) { journal_ = journal; }
  const ViewList<StreamView>& views() const { return views_; }

  size_t memory_bytes() const {
    return AllocatedSize(sizeof *this) + memory_.bytes() + block_sizes_.total_bytes() +
           (producers_ ? AllocatedSize(sizeof *producers_) : 0);
  }
  size_t longest_record_bytes() const { return block_sizes_.longest_bytes(); }
  // What one copy of the names of all groups and consumers takes.
  size_t name_bytes() const { return name_bytes_; }
  const char* encoding() const { return "stream"; }
  // Ids under which Redis would keep the blocks: XINFO counts them.
  std::vector<StreamId> BlockIds() const;

  // Appends the complete state for a checkpoint.
  void EncodeTo(std::string& out) const { EncodeAllParts(*this, out); }
  uint64_t EncodePart(uint64_t cursor, std::string& out) const;  // See encode_parts.h.
  std::span<const StreamBlock> blocks() const { return std::span(blocks_).subspan(head_); }
  // Adds a block that was decoded or dropped, at this index of blocks(). It cannot be undone.
  void InsertBlock(size_t index, StreamBlock block);
  // See mover.h. The stream itself stays, because its containers point to it.
  uint64_t Defragment(uint64_t cursor, Mover& mover);

 private:
  friend class StreamGroup;
  static constexpr size_t kMovedNamesMax = 256;  // Further groups and consumers stay in place.

  void DefragmentGroups(Mover& mover);
  static size_t BytesOfName(std::string_view name) { return 2 * sizeof(std::string) + name.size(); }
  size_t BlockFor(StreamId id) const;  // The first block that ends at or after `id`, or the end.
  enum class TrimStep { kNone, kBlock, kEntries };  // The part of the first block to remove.
  TrimStep NextStep(const Trim& trim, size_t taken) const;
  void DropBlock(size_t at);
  void DropFirstBlock();
  void EraseFromBlock(size_t at, StreamBlock::Position first, StreamBlock::Position last,
                      size_t entries);
  // Changes one block and updates the counts.
  template <typename Change>
  void ChangeBlock(StreamBlock& block, const Change& change);
  // These record the state before a change.
  void JournalCounters();
  void JournalLastBlock();

  CountedMemory memory_;  // Backs the containers below.
  std::pmr::vector<StreamBlock> blocks_;
  size_t head_ = 0;  // Unused slots in front, so that removing the first block moves nothing.
  size_t size_ = 0;
  RecordSizes<> block_sizes_;
  size_t name_bytes_ = 0;
  StreamId last_id_;
  StreamId max_deleted_id_;
  uint64_t entries_added_ = 0;
  StreamNames<StreamGroup> groups_;
  std::unique_ptr<StreamProducers> producers_;
  Journal<Stream>* journal_ = nullptr;
  ViewList<StreamView> views_;
};

}  // namespace storage
