// Serializes a checkpoint's rows as one byte stream. A snapshot chunk may end inside a row, because
// a value may be larger than any frame.
//
//   row, little-endian:  hash u64 | database u8 | key size u32 | value size u32 | key | value
//
// The database is its stored number. One above 128 is written as 255, and as a u16 before the key.
// A value size from 2^32 - 1 on is written as 2^32 - 1, and as a u64 directly before the key.
//
// The checkpoint's dictionaries come first, as rows of kDictionaryDatabase. The key is the prefix.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "storage/checkpoint/checkpoint_store.h"

namespace server {

inline constexpr int kDictionaryDatabase = UINT16_MAX;  // It is its own stored number.

class SnapshotRowCutter {
 public:
  explicit SnapshotRowCutter(storage::CheckpointReader& reader) : reader_(reader) {}

  // Appends to `out` until it has about `bytes_max` bytes or the stream ends.
  storage::Status Fill(std::string& out, size_t bytes_max);
  bool done() const { return done_; }
  size_t largest_value() const { return largest_value_; }  // So far.

 private:
  storage::Result<std::optional<storage::CheckpointRow>> NextRow();

  storage::CheckpointReader& reader_;
  size_t next_dictionary_ = 0;
  std::string dictionary_;  // The last one, encoded.
  // The unsent parts of the current row. They point into the reader's memory.
  std::string_view key_;
  std::string_view value_;
  size_t largest_value_ = 0;
  bool done_ = false;
};

// Reassembles rows from chunks. It passes on a value above storage::kCheckpointPieceBytes in
// pieces as they arrive, and buffers a smaller one.
class SnapshotRowJoiner {
 public:
  using Put = std::function<storage::Status(const storage::CheckpointRow& row)>;

  // Calls `put` for each row or piece, and stops at the first error.
  storage::Status Add(std::string_view bytes, const Put& put);
  // Whether the stream may end here.
  bool whole() const { return begun_.empty(); }

 private:
  storage::Status PutBegun(std::string_view& bytes, const Put& put);

  std::string begun_;    // An incomplete row, without the value if that is large.
  uint64_t offset_ = 0;  // In a large value.
};

}  // namespace server
