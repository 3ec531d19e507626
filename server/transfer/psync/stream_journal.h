// Makes the stream of a cluster with one partition follow from that partition's log, so that any
// node can continue it (docs/internals/psync.md). It passes the stream's own commands through the
// log, and keeps a StreamRecord there. One note is under way at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/lifetime.h"
#include "server/partition/execution/stream_record.h"
#include "server/shard/shard.h"

namespace server {

class StreamJournal {
 public:
  // The stream has `offset` after the entry at `start`.
  StreamJournal(Shard& home, std::string name, discovery::SlotEpoch epoch, raft::Position start,
                int64_t offset);

  discovery::SlotEpoch epoch() const { return record_.epoch; }
  // The commands enter the stream once they come back in an entry.
  void Add(std::string_view commands) { queued_ += commands; }
  size_t waiting_bytes() const { return queued_.size() + sent_.size(); }
  std::string TakeWaiting();  // It ends the journal.

  // Call it for each entry, after which the stream has `offset`. `note_number` is 0 unless
  // the entry has a note of this stream.
  void OnEntry(raft::Position entry, int64_t offset, uint64_t note_number);
  // Logs a note if one is due. All replicas have the stream up to `acknowledged`.
  void Advance(int64_t acknowledged, uint64_t digest);
  // Whether the leader has had no room for a note for several seconds.
  bool is_refused() const;

 private:
  struct Anchor {
    raft::Index index;
    int64_t offset;
  };

  void Send();

  ShardLoop& loop_;
  PartitionsApi& partitions_;
  StreamRecord record_;  // Of the last note.
  raft::Position reached_;
  int64_t offset_;              // After `reached_`.
  std::deque<Anchor> anchors_;  // The first is the record's, or the next one.
  std::string queued_;
  std::string sent_;
  bool awaits_note_ = false;
  uint64_t resend_ms_ = UINT64_MAX;
  uint64_t refused_since_ms_ = UINT64_MAX;
  uint64_t next_anchor_ms_ = 0;
  base::Lifetime lifetime_;
};

}  // namespace server
