// The log as the core sees it: recent entries in memory, older ones through a LogReader.
//
//   compacted │ on disk only        │ in the window                              │
//   ──────────┼─────────────────────┼──────────────────────────────┬─────────────┤
//         base_               before_                        stored_  handed_  last
//
// Entries up to stored_ are durable. Entries after it, up to handed_, are being written.
#pragma once

#include <vector>

#include "raft/core/log_reader.h"
#include "raft/core/types.h"

namespace raft {

class Log {
 public:
  // Entries after `base` and up to `last` are durable and can be read from `reader`.
  Log(const LogReader& reader, Position base, Position last);

  // Inline, so that a caller that needs only the index does not touch the entry.
  [[gnu::always_inline]] Position last() const {
    return {count_ == 0 ? before_.term : At(count_ - 1).term, before_.index + count_};
  }
  Position base() const { return base_; }
  Index stored() const { return stored_; }
  size_t window_bytes() const { return window_bytes_; }
  Index window_start() const { return before_.index; }  // All later entries are in memory.

  // Returns nullopt if the entry was compacted away or does not exist yet.
  std::optional<Term> TermAt(Index index) const;
  // The entry if it is in the window, else nullptr. Valid until the log changes.
  const Entry* Find(Index index) const;
  // Lets a caller reserve memory before it reads the entry. It is 0 if there is none.
  size_t PayloadBytesAt(Index index) const;
  // Appends to `out` the entries from `first` on, up to `bytes_max` but at least one, if any
  // follows. Returns false if `first` was compacted away.
  bool Read(Index first, size_t bytes_max, std::vector<Entry>& out) const;
  // The last position at or before `index` whose term is at most `term`. A log with `term` at
  // `index` can match this one only up to there, so whole terms are skipped. Raft paper §5.3, last
  // part.
  Position LastNotAbove(Term term, Index index) const;

  void Append(Entry entry);
  void TruncateTo(Index last_kept);
  // The state machine covers everything up to `base`. Discards all entries.
  void ResetTo(Position base);
  // The state machine covers everything up to `base`. Keeps the later entries.
  void MoveBase(Position base) { base_ = base; }

  // Appends the entries not yet handed out for storage to `out`, and marks them as handed out.
  void TakeUnstored(std::vector<Entry>& out);
  bool HasUnstored() const { return handed_ < last().index; }
  void StoredUpTo(Index index);

  // Drops stored entries up to `up_to` from the window.
  void Release(Index up_to);
  // Like Release, but stops when the window is within `bytes_max`.
  void ReleaseAbove(size_t bytes_max, Index up_to);

 private:
  const Entry& At(size_t offset) const { return ring_[(head_ + offset) & (ring_.size() - 1)]; }
  void PopFront();
  void ResizeRing(size_t size);
  void ClearWindow(Position before);

  const LogReader& reader_;
  Position base_;
  Position before_;  // The position just before the window's first entry.
  Index stored_;
  Index handed_;

  std::vector<Entry> ring_;  // Its size is a power of two.
  size_t head_ = 0;
  size_t count_ = 0;
  size_t window_bytes_ = 0;
};

}  // namespace raft
