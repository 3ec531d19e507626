// A value travels in pieces, but its readers hold each record whole: one element, one block of a
// list or stream, or one chunk of a family. This is how much memory that takes
// (docs/internals/large-values.md).
//
// Checkpoints and digests must find that memory on a full node too. Each keyspace therefore tracks
// its long records, and the node takes the largest need out of its budget for keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>

#include "storage/types/record_sizes.h"

namespace storage {

class Item;
class Keyspace;

// Both are 0 unless the value has a record of kLongRecordBytes or more.
struct RecordMemory {
  size_t to_encode = 0;  // For a FrozenValue.
  size_t to_read = 0;    // For any reader, such as a digest, a load or an RDB file.
};

RecordMemory RecordMemoryOf(const Item& item);

// The keys of one keyspace that have long records.
class LongRecords {
 public:
  void OnChanged(uint64_t key_hash, const Item& item);
  // Looks at some of the keys again. `most` falls only when this has seen them all.
  void Review(const Keyspace& keyspace);
  const RecordMemory& most() const { return most_; }

 private:
  std::set<uint64_t> key_hashes_;
  uint64_t next_hash_ = 0;
  RecordMemory most_;
  RecordMemory most_in_review_;  // Of the keys that were seen or changed since it began.
};

}  // namespace storage
