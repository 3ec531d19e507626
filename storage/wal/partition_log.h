// The in-memory index of one partition in a shared log: its entry addresses and its state. Recovery
// rebuilds it from the log's records.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "raft/core/types.h"

namespace storage {

// The address of an entry's record. Every entry has one, so it must stay small.
struct EntryAddress {
  uint64_t offset = 0;
  uint32_t segment = 0;
  uint32_t payload_bytes = 0;
  raft::Term term = 0;
};
static_assert(sizeof(EntryAddress) == 24);

class PartitionLog {
 public:
  // Requires base() < index <= last() + 1. Drops existing entries at or above `index`.
  void Append(raft::Index index, const EntryAddress& address);
  void Reset(raft::Position start);
  // Drops the entries up to `position`.
  void Release(raft::Position position);
  // Moves the base to just before `index`. Recovery starts with the last entry before the oldest
  // segment as the base, and calls this when a later record replaces an index at or below it.
  void Rebase(raft::Index index);

  // The position before the first entry. An empty log continues after it.
  raft::Position base() const { return base_; }
  raft::Position last() const;
  bool empty() const { return addresses_.empty(); }
  const EntryAddress* Find(raft::Index index) const;  // Null if there is none.
  std::optional<raft::Term> TermAt(raft::Index index) const;
  uint64_t payload_bytes() const { return payload_bytes_; }

  raft::HardState hard_state;
  raft::Position released;  // Entries up to here may be missing on disk.
  uint32_t ordinal = 0;     // The ordinal of the last record.
  bool corrupt = false;     // Until the next Reset.

 private:
  raft::Position base_;
  std::deque<EntryAddress> addresses_;  // From base_.index + 1 on.
  uint64_t payload_bytes_ = 0;
};

}  // namespace storage
