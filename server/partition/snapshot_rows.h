// The rows of a checkpoint as one stream of bytes, which is cut into the pieces of a snapshot
// wherever one is full: a value may be larger than any frame.
//
//   row, little-endian:  hash u64 | database u8 | key size u32 | value size u32 | key | value
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "storage/checkpoint/checkpoint_store.h"

namespace server {

class SnapshotRowCutter {
 public:
  explicit SnapshotRowCutter(storage::CheckpointReader& reader) : reader_(reader) {}

  // Appends what comes next until `out` has about `bytes_max`, or all is there.
  storage::Status Fill(std::string& out, size_t bytes_max);
  bool done() const { return done_; }
  size_t largest_value() const { return largest_value_; }  // So far.

 private:
  storage::CheckpointReader& reader_;
  // What is to come of the row that was read last, in the reader's memory.
  std::string_view key_;
  std::string_view value_;
  size_t largest_value_ = 0;
  bool done_ = false;
};

// Holds no more than a row of which the end is to come.
class SnapshotRowJoiner {
 public:
  using Put = std::function<storage::Status(const storage::CheckpointRow& row)>;

  // Calls `put` for each row that is whole now, until it fails.
  storage::Status Add(std::string_view bytes, const Put& put);
  // Whether the stream may end here.
  bool whole() const { return begun_.empty(); }

 private:
  std::string begun_;
};

}  // namespace server
